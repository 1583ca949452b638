/** An exchange on a socket of `node:http`. */
import type * as Effect from "effect/Effect"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { localTarget } from "./deployment.ts"
import { Exchange } from "./exchange.ts"
import type { Problem } from "./problem.ts"
import { RequestBody } from "./requestBody.ts"
import type { Resources } from "./resources.ts"

export class NodeExchange extends Exchange {
  declare readonly request: IncomingMessage
  declare readonly response: ServerResponse

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    resources: Resources,
    basePath: string
  ) {
    if (basePath !== "") sentTargets.set(request, request.url)
    request.url = localTarget(request.url ?? "", basePath)
    super(request, response, new NodeBody(request, response, resources), resources, basePath)
  }

  override disconnect(): void {
    this.request.socket.destroy()
  }
}

const sentTargets = new WeakMap<object, string | undefined>()

/** The `url` of an `IncomingMessage` before `basePath` was removed from it. */
export const sentTargetOf = (request: object) => sentTargets.get(request)

/** The latest upload on each socket. */
const uploads = new WeakMap<Socket, NodeBody>()

/** Whether the request that has reached the server's time limit is an upload, which may go on (GW32). */
export const isUploading = (socket: Socket): boolean =>
  uploads.get(socket)?.outlastsTimeLimit() === true

/** How long a client may pause in sending a body that has already been refused. */
const discardIdleMs = 2000

class NodeBody extends RequestBody {
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  /** A client that sent `Expect: 100-continue` waits for that status before it sends the body. */
  #isWithheld: boolean
  #isReading = false
  #isOverdue = false

  constructor(request: IncomingMessage, response: ServerResponse, resources: Resources) {
    super(request.headers, resources)
    this.#request = request
    this.#response = response
    const { expect, "content-length": length = "0", "transfer-encoding": coding } = request.headers
    this.#isWithheld = expect !== undefined
    this.isAbsent = length === "0" && coding === undefined && !this.#isWithheld
    if (!this.isAbsent) response.prependListener("finish", () => this.#closeAfterBody())
  }

  override next(): Effect.Effect<Uint8Array | undefined, Problem> {
    uploads.set(this.#request.socket, this)
    return super.next()
  }

  protected override receive(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void {
    const request = this.#request
    if (request.readableEnded) return onEnd()
    const onData = (chunk: Buffer) => {
      if (request.socket.destroyed || onChunk(chunk)) return
      request.off("data", onData).off("end", onEnd)
      // `onChunk` may have asked for the next chunk already, or ended the request.
      if (this.#isReading && request.listenerCount("data") === 0) request.pause()
    }
    this.#isReading = true
    request.on("data", onData).on("end", onEnd).resume()
    if (this.#isWithheld) this.#response.writeContinue()
    this.#isWithheld = false
  }

  /** Whether the body is still being read. If so, the server's time limit no longer bounds its discarding. */
  outlastsTimeLimit(): boolean {
    return (this.#isOverdue = this.#isReading && !this.#request.complete)
  }

  /** Discards what is left of the body. */
  override release(): void {
    super.release()
    const request = this.#request
    const { socket } = request
    if (!this.#isReading || request.readableEnded) return
    this.#isReading = false
    request.removeAllListeners("data").resume()
    if (!this.#isOverdue || socket.destroyed) return
    const timer = setTimeout(() => socket.destroy(), discardIdleMs).unref()
    request.once("end", () => clearTimeout(timer))
  }

  /**
   * After the last response of a connection, Node.js closes the socket at once, with `destroySoon`. If the body
   * is still arriving, that resets the connection, and a client that writes before it reads, such as nginx, never
   * sees the response. So the rest is discarded first, within the server's time limit for a request.
   */
  #closeAfterBody(): void {
    const request = this.#request
    const { socket } = request
    if (request.complete || this.#isWithheld) return
    const close = socket.destroySoon
    socket.destroySoon = () => {
      if (request.complete) return close.call(socket)
      socket.setTimeout(discardIdleMs, () => socket.destroy())
      request.once("end", () => close.call(socket)).resume()
    }
    request.once("end", () => (socket.destroySoon = close))
  }
}
