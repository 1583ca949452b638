/** An exchange on a socket of `node:http`. */
import type { IncomingMessage, ServerResponse } from "node:http"
import { Exchange } from "./exchange.ts"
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
    super(request, response, new NodeBody(request, response, resources), resources, basePath)
  }

  override disconnect(): void {
    this.request.socket.destroy()
  }
}

/** How long a client may pause in sending a body that has already been refused. */
const discardIdleMs = 2000

class NodeBody extends RequestBody {
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  /** A client that sent `Expect: 100-continue` waits for that status before it sends the body. */
  #isWithheld: boolean

  constructor(request: IncomingMessage, response: ServerResponse, resources: Resources) {
    super(request.headers, resources)
    this.#request = request
    this.#response = response
    this.#isWithheld = request.headers.expect !== undefined
    response.prependListener("finish", () => this.#closeAfterBody())
  }

  protected override receive(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void {
    const request = this.#request
    const onData = (chunk: Buffer) => {
      // Without a listener, Node.js discards the rest.
      if (!request.socket.destroyed && !onChunk(chunk))
        request.off("data", onData).off("end", onEnd)
    }
    request.on("data", onData).on("end", onEnd)
    if (this.#isWithheld) this.#response.writeContinue()
    this.#isWithheld = false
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
