/**
 * Limits a request body without a `Content-Length` while one of the application's routes reads it (GW84).
 *
 * The bytes are counted at their source, because Effect's `MaxBodySize` covers neither streams, nor multipart forms,
 * nor the platform's own request. No reader gets a byte beyond the limit, or mistakes the first part for the whole.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { NodeExchange } from "../http/nodeExchange.ts"
import { tooLarge } from "../http/requestBody.ts"

/** By the `source` of a request: completes when its body exceeds the limit. */
const excesses = new WeakMap<object, Deferred.Deferred<void>>()

/** Interrupts `route` when its body exceeds the limit, and responds with `refusal` instead. */
export const untilExcess =
  <A>(refusal: () => Effect.Effect<A>) =>
  <E, R>(route: Effect.Effect<A, E, R>) =>
    HttpServerRequest.use(({ source }) => {
      const excess = excesses.get(source)
      if (excess === undefined) return route
      // The route may fail at the excess before the refusal is formatted, so the race ends first.
      const ended = Effect.raceFirst(Effect.as(Deferred.await(excess), undefined), route)
      return Effect.flatMap(ended, (response) => (response ? Effect.succeed(response) : refusal()))
    })

/** Discards the rest of a long body, so that the client can receive the status. */
export const limitNodeBody = ({ request, response }: NodeExchange, bytesMax: number): void => {
  if (request.headers["transfer-encoding"] === undefined) return
  const excess = Deferred.makeUnsafe<void>()
  excesses.set(request, excess)
  const push = request.push.bind(request)
  let bytes = request.readableLength
  // Effect would close the connection over a long unread rest, although the response has invited the next request.
  let isUnread = false
  response.once("prefinish", () => {
    isUnread = request.listenerCount("data") + request.listenerCount("readable") === 0
  })
  request.push = (chunk: Buffer | null) => {
    if ((bytes += chunk?.length ?? 0) <= bytesMax)
      return (isUnread && chunk !== null) || push(chunk)
    // An interrupted reader destroys its stream, which would close the socket before the response.
    Object.assign(request, { push: () => true, destroy: () => request })
    if (response.headersSent && !response.writableEnded) response.destroy()
    Deferred.doneUnsafe(excess, Effect.void)
    // This ends the readers that an interruption does not reach, such as promises.
    response.once("close", () => request.emit("error", tooLarge(bytesMax)))
    return true
  }
}

/** Leaves the rest of a long body to the server. Cancelling it would close the connection before the response. */
export const limitWebBody = (source: Request, bytesMax: number): Request => {
  if (source.headers.has("content-length") || source.body === null) return source
  const excess = Deferred.makeUnsafe<void>()
  async function* chunks() {
    let bytes = 0
    for await (const chunk of source.body!.values({ preventCancel: true })) {
      if ((bytes += chunk.length) > bytesMax) {
        Deferred.doneUnsafe(excess, Effect.void)
        throw tooLarge(bytesMax)
      }
      yield chunk
    }
  }
  const { headers, method, signal, url } = source
  const body = ReadableStream.from(chunks())
  const limited = new Request(url, { body, duplex: "half", headers, method, signal })
  excesses.set(limited, excess)
  return limited
}
