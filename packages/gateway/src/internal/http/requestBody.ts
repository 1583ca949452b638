/** Reads the body of one HTTP request, within the gateway's limits. */
import { Lease } from "@distri/core/rpc/codec/DecodeBudget"
import * as Effect from "effect/Effect"
import type { IncomingMessage, ServerResponse } from "node:http"
import { Problem } from "./problem.ts"
import { failAtLimit, type Resources } from "./resources.ts"

/** How long a client may pause in sending a body that has already been refused. */
const discardIdleMs = 2000

export class RequestBody {
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  readonly #resources: Resources
  #bytes = 0
  #lease: Lease | undefined
  /** A client that sent `Expect: 100-continue` waits for that status before it sends the body. */
  #isWithheld: boolean

  constructor(request: IncomingMessage, response: ServerResponse, resources: Resources) {
    this.#request = request
    this.#response = response
    this.#resources = resources
    this.#isWithheld = request.headers.expect !== undefined
    response.prependListener("finish", () => this.#closeAfterBody())
  }

  /**
   * Reads the whole request body, which counts towards `bufferBytesMax` until `release` is called. If the
   * body exceeds a limit, Node.js discards the rest of it.
   */
  read(): Effect.Effect<Uint8Array, Problem> {
    const request = this.#request
    const response = this.#response
    const resources = this.#resources
    const { bodyBytesMax, bufferBytesMax } = resources.limits
    if ((request.headers["content-encoding"] ?? "identity") !== "identity")
      return Effect.fail(new Problem(415, "send the body without a Content-Encoding"))
    if (Number(request.headers["content-length"]) > bodyBytesMax) return failTooLarge(bodyBytesMax)
    return Effect.callback((resume) => {
      const chunks: Array<Buffer> = []
      const onEnd = () =>
        resume(Effect.succeed(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)))
      const onData = (chunk: Buffer) => {
        if (request.socket.destroyed) return
        chunks.push(chunk)
        // Merge the chunks, because even a one-byte chunk has about 100 bytes of overhead.
        if (chunks.length > 1024) chunks.push(Buffer.concat(chunks.splice(0)))
        this.#bytes += chunk.length
        resources.bodyBytes += chunk.length
        if (this.#bytes <= bodyBytesMax && resources.bodyBytes <= bufferBytesMax) return
        request.off("data", onData).off("end", onEnd)
        resume(
          this.#bytes > bodyBytesMax ? failTooLarge(bodyBytesMax) : failAtLimit("bufferBytesMax")
        )
      }
      request.on("data", onData).on("end", onEnd)
      if (this.#isWithheld) response.writeContinue()
      this.#isWithheld = false
    })
  }

  /** Runs the decoder of the body. Its value counts towards the gateway's budget until `release` is called. */
  decode<A, E>(decoder: Effect.Effect<A, E>): Effect.Effect<A, E | Problem> {
    return Effect.withFiber(({ context }) => {
      const lease = (this.#lease = Lease.in(context))
      return Effect.mapError(lease.provide(decoder), (error) =>
        lease.isOverloaded ? noMemory : error
      )
    })
  }

  /** Stops counting the request body towards the limits. The server calls it after the request. */
  release(): void {
    this.#resources.bodyBytes -= this.#bytes
    this.#lease?.release()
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

const noMemory = new Problem(
  503,
  "the gateway has no memory left to decode this body; try again later, or give the gateway a larger heap (--max-old-space-size)",
  { code: "Overloaded" }
)

export const failTooLarge = (bytesMax: number) =>
  Effect.fail(
    new Problem(
      413,
      `the body is over the gateway's limit of ${bytesMax} bytes (limits.bodyBytesMax)`,
      {
        code: "BodyTooLarge"
      }
    )
  )
