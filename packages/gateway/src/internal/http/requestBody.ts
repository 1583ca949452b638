/** Reads the body of one HTTP request, within the gateway's limits. */
import * as Effect from "effect/Effect"
import type { IncomingMessage, ServerResponse } from "node:http"
import { Problem } from "./problem.ts"
import { failAtLimit, type Resources } from "./resources.ts"

export class RequestBody {
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  readonly #resources: Resources
  #bytes = 0

  constructor(request: IncomingMessage, response: ServerResponse, resources: Resources) {
    this.#request = request
    this.#response = response
    this.#resources = resources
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
      // A client that sent `Expect: 100-continue` waits for this before it sends the body.
      if (request.headers.expect !== undefined) response.writeContinue()
    })
  }

  /** Stops counting the request body towards `bufferBytesMax`. The server calls it after the request. */
  release(): void {
    this.#resources.bodyBytes -= this.#bytes
  }
}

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
