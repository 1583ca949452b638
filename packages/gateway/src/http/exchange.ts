/** One HTTP request and its response: writes the reply, within the gateway's limits. */
import { countPassing } from "@distri/node/process/passingBytes"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { IncomingHttpHeaders } from "node:http"
import { anonymous, patiently, untilRevoked } from "../auth.ts"
import { type ErrorResponse, type Headers, Problem } from "./problem.ts"
import type { RequestBody } from "./requestBody.ts"
import { failAtLimit, failBeyondShare, type Resources } from "./resources.ts"

export const jsonType = "application/json"
export const bytesType = "application/octet-stream"
export const eventsType = "text/event-stream"

/** Formats a Server-Sent Event. JSON text has no line breaks, so user data cannot start another event. */
export const event = (
  json: string,
  { id, name }: { id?: string | undefined; name?: string } = {}
) => `${name ? `event: ${name}\n` : ""}${id ? `id: ${id}\n` : ""}data: ${json}\n\n`

/** A body up to this length fits into the socket's buffer, so it is sent without backpressure. */
const smallBodyLengthMax = 16 * 1024
/** A client that does not read `sliceBytes` within `stallTimeout` is disconnected. */
const sliceBytes = 256 * 1024
const stallTimeout = "30 seconds"
/** Shorter than the idle timeouts of common proxies. */
const heartbeatInterval = "15 seconds"

const shuttingDown = new Problem(503, "the gateway is shutting down; connect again")

/** What the routes use of an `IncomingMessage`. */
export interface RequestHead {
  readonly httpVersion?: string
  readonly method?: string | undefined
  readonly url?: string | undefined
  readonly headers: IncomingHttpHeaders
  readonly socket: { readonly remoteAddress?: string | undefined }
  /** Whether the server in which the gateway is mounted got the request over HTTPS. */
  readonly isHttps?: boolean
}

/** Whether a browser asks for a page to show. */
export const isNavigation = ({ headers, method }: Pick<RequestHead, "headers" | "method">) =>
  (method === "GET" || method === "HEAD") && /text\/html/i.test(headers.accept ?? "")

/** What the routes use of a `ServerResponse`. */
export interface ResponseWriter {
  readonly headersSent: boolean
  readonly statusCode: number
  /** The bytes that wait for the client. */
  readonly writableLength: number
  setHeader(name: string, value: string): void
  writeHead(status: number, fields: Array<string>): this
  write(data: string | Uint8Array, onTaken?: () => void): void
  end(data?: string | Uint8Array): void
}

/** `nodeExchange.ts` puts it on a socket, and `webExchange.ts` on the Fetch API. */
export abstract class Exchange {
  readonly request: RequestHead
  readonly response: ResponseWriter
  readonly body: RequestBody
  /** The path and the query string (with its `?`) as they were sent, still percent-encoded. */
  readonly path: string
  readonly search: string
  /** What a client has to put before the path of a route. */
  readonly basePath: string
  /** The dispatcher sets it, on routes that need a login. */
  user = anonymous
  /** The dispatcher sets it, so that its values are masked in the record of a failure. */
  payload: unknown = undefined
  /** Whether an `EventSource` asks for a route that has events. The dispatcher sets it. */
  isEventSource = false
  /** Whether only `crossSiteForms` has admitted it, so that its headers prove nothing. The dispatcher sets it. */
  isCrossSite = false
  /** Authenticates and authorizes the request again. The dispatcher sets it, and `holdOpen` repeats it. */
  recheck: Effect.Effect<unknown, Problem> = Effect.void

  readonly #resources: Resources
  /** The content type that was passed to `sendStream`, if that was called. */
  #streamType: string | undefined

  constructor(
    request: RequestHead,
    response: ResponseWriter,
    body: RequestBody,
    resources: Resources,
    basePath: string
  ) {
    const { url = "" } = request
    const queryStart = url.indexOf("?")
    this.basePath = basePath
    this.request = request
    this.response = response
    this.body = body
    this.path = queryStart < 0 ? url : url.slice(0, queryStart)
    this.search = queryStart < 0 ? "" : url.slice(queryStart)
    this.#resources = resources
  }

  /** Breaks off the response, which interrupts the request. */
  abstract disconnect(): void

  header(name: string): string | undefined {
    return this.request.headers[name] as string | undefined
  }

  sendJson(json: string, headers?: Headers): Effect.Effect<void> {
    return this.send(200, jsonType, json, headers)
  }

  sendEmpty(headers?: Headers, status = 204): Effect.Effect<void> {
    return Effect.sync(() => void this.#writeHead(status, [], headers).end())
  }

  send(
    status: number,
    type: string,
    body: string | Uint8Array,
    headers?: Headers
  ): Effect.Effect<void> {
    return this.sendFields(status, ["content-type", type], body, headers)
  }

  /** `fields`: names and values in turn, so that a name may repeat. */
  sendFields(
    status: number,
    fields: ReadonlyArray<string>,
    body: string | Uint8Array,
    headers?: Headers
  ): Effect.Effect<void> {
    return Effect.suspend(() => {
      const length = String(Buffer.byteLength(body))
      const response = this.#writeHead(status, [...fields, "content-length", length], headers)
      if (body.length > smallBodyLengthMax)
        return Effect.map(this.#write(body), () => void response.end())
      response.end(body)
      return Effect.void
    })
  }

  /**
   * Sends an error response. If the status is already sent, closes the connection instead. The exception is
   * an event stream without unsent data, which ends with a `problem` event.
   *
   * `EventSource` gives up at any status but 200. So a failure that may pass is an event for it too (GW16).
   */
  sendProblem({ headers, json, status, type }: ErrorResponse): Effect.Effect<void> {
    if (!this.response.headersSent)
      return status >= 500 && this.isEventSource
        ? this.send(200, eventsType, event(json, { name: "problem" }))
        : this.send(status, type, json, headers)
    return Effect.sync(() => {
      if (this.#streamType === eventsType && this.response.writableLength === 0)
        this.response.end(event(json, { name: "problem" }))
      else this.disconnect()
    })
  }

  /**
   * Sends `items` as fast as the client reads them. The status is sent with the first item or heartbeat, so
   * a stream that fails before then still gets an error status. `headers` runs at that time.
   */
  sendStream<E>(
    type: string,
    items: Stream.Stream<string | Uint8Array, E>,
    headers: () => Headers = () => ({ "content-type": type }),
    status = 200
  ): Effect.Effect<void, E | Problem> {
    const { response } = this
    this.#streamType = type
    const ensureHead = () =>
      response.headersSent
        ? response
        : // This header tells nginx not to buffer the stream.
          this.#writeHead(status, ["x-accel-buffering", "no"], headers())
    // A response to HEAD has no body, but the first item still decides its status.
    const source = this.request.method === "HEAD" ? Stream.take(items, 1) : items
    const sendAll = Stream.runForEachArray(source, (batch) => {
      ensureHead()
      if (type === bytesType) for (const { length } of batch) countPassing(length)
      if (batch.length === 1) return this.#write(batch[0])
      return this.#write(type === eventsType ? batch.join("") : Buffer.concat(batch as never))
    })
    // A line that starts with a colon is a comment in Server-Sent Events.
    const heartbeat = Effect.sync(() => {
      if (type === eventsType && response.writableLength === 0) ensureHead().write(":\n\n")
    }).pipe(Effect.delay(heartbeatInterval), Effect.forever)
    const failOnDrain = Effect.andThen(this.#resources.draining.await, Effect.fail(shuttingDown))
    return Effect.map(
      this.holdOpen(Effect.raceAllFirst([sendAll, heartbeat, failOnDrain])),
      () => void ensureHead().end()
    )
  }

  /** Runs a long-lived response within `streamsMax`, for as long as its user stays authorized. */
  holdOpen<E>(serve: Effect.Effect<void, E>): Effect.Effect<void, E | Problem> {
    const failOnRevocation = untilRevoked(patiently(this.recheck))
    const resources = this.#resources
    const { party } = this.body
    const count = (sign: 1 | -1) => {
      resources.streams += sign
      resources.shares.streams.add(party, sign)
    }
    const enter = Effect.suspend(() => {
      const free = resources.limits.streamsMax - resources.streams
      if (free <= 0) return failAtLimit("streamsMax")
      if (!resources.shares.streams.allows(party, free)) return failBeyondShare("streamsMax")
      count(1)
      return Effect.void
    })
    return Effect.acquireUseRelease(
      enter,
      () => Effect.raceFirst(serve, failOnRevocation),
      () => Effect.sync(() => count(-1))
    )
  }

  #writeHead(status: number, fields: Array<string>, headers?: Headers): ResponseWriter {
    fields.push("x-content-type-options", "nosniff")
    // A proxy that compresses a stream would hold its items back.
    if (this.#streamType !== undefined)
      fields.push("cache-control", "private, no-cache, no-transform")
    else if (this.request.method === "GET") fields.push("cache-control", "private, no-cache")
    if (this.#resources.draining.isOpen()) fields.push("connection", "close")
    for (const name in headers) fields.push(name, headers[name]!)
    return this.response.writeHead(status, fields)
  }

  /**
   * Completes when the socket has taken all of `data`. Until then, `resources.unsent` may disconnect the
   * client to make room for newer responses. On any disconnect, the server interrupts the request.
   */
  #write(data: string | Uint8Array): Effect.Effect<void> {
    const bytes = typeof data === "string" ? Buffer.from(data) : data
    const unsent = { bytes: bytes.length, disconnect: () => this.disconnect() }
    const onStall = () => Effect.andThen(Effect.sync(unsent.disconnect), Effect.never)
    const writeFrom = (at: number): Effect.Effect<void> =>
      Effect.callback<void>((resume) => {
        this.response.write(bytes.subarray(at, at + sliceBytes), () => resume(Effect.void))
      }).pipe(
        Effect.timeoutOrElse({ duration: stallTimeout, orElse: onStall }),
        Effect.flatMap(() =>
          at + sliceBytes < bytes.length ? writeFrom(at + sliceBytes) : Effect.void
        )
      )
    return Effect.acquireUseRelease(
      Effect.sync(() => this.#resources.unsent.add(unsent)),
      () => writeFrom(0),
      () => Effect.sync(() => this.#resources.unsent.delete(unsent))
    )
  }
}
