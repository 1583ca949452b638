/** An exchange of a `Request` for a `Response` of the Fetch API. It has no socket and no timer of its own. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import { localTarget } from "./deployment.ts"
import { Exchange, type ResponseWriter } from "./exchange.ts"
import { Problem, problemMediaType } from "./problem.ts"
import { RequestBody, requestTimedOut, requestTimeoutMs } from "./requestBody.ts"
import type { Resources } from "./resources.ts"

export class WebExchange extends Exchange {
  declare readonly response: WebResponse
  /** Kept for its signal too, which stops working once the request is collected as garbage. */
  readonly source: Request

  /** `respond` gets the response as soon as its status is known. */
  constructor(
    source: Request,
    respond: (response: Response) => void,
    resources: Resources,
    basePath: string,
    remoteAddress: string | undefined
  ) {
    const { host, pathname, protocol, search } = new URL(source.url)
    const request = {
      method: source.method,
      url: localTarget(pathname + search, basePath),
      headers: { host, ...Object.fromEntries(source.headers) },
      socket: { remoteAddress },
      isHttps: protocol === "https:"
    }
    const response = new WebResponse(respond, source.method === "HEAD")
    const body = new WebBody(source, request.headers, resources, () => response.destroy())
    super(request, response, body, resources, basePath)
    this.source = source
  }

  override disconnect(): void {
    this.response.destroy()
  }
}

class WebBody extends RequestBody {
  readonly #source: Request
  readonly #onBroken: () => void
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined
  #isReleased = false

  constructor(
    source: Request,
    headers: Record<string, string>,
    resources: Resources,
    onBroken: () => void
  ) {
    super(headers, resources)
    this.#source = source
    this.#onBroken = onBroken
  }

  override read(): Effect.Effect<Uint8Array, Problem> {
    return Effect.timeoutOrElse(super.read(), {
      duration: requestTimeoutMs,
      orElse: () => Effect.fail(requestTimedOut)
    })
  }

  protected override receive(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void {
    if (this.#reader === undefined && this.#source.bodyUsed)
      throw new TypeError(
        "the body of this request was read before it reached the gateway; mount the gateway before the middleware that reads it"
      )
    const reader = (this.#reader ??= this.#source.body?.getReader())
    if (reader === undefined) return onEnd()
    const readNext = (): void =>
      void reader.read().then(({ done, value }) => {
        if (this.#isReleased) return
        return done ? onEnd() : onChunk(value) && readNext()
      }, this.#onBroken)
    readNext()
  }

  /** Leaves an unread rest to the server. To cancel it would close the connection before the response. */
  override release(): void {
    this.#isReleased = true
    super.release()
  }
}

const bodilessStatuses = new Set([204, 205, 304])
const utf8 = new TextEncoder()

/** Makes a `Response` of the calls that write a response of `node:http`. */
class WebResponse implements ResponseWriter {
  headersSent = false
  statusCode = 200
  /** Opens if the exchange breaks off, on either side. */
  readonly broken = Latch.makeUnsafe(false)

  readonly #respond: (response: Response) => void
  readonly #headers = new Headers()
  #hasBody: boolean
  #isOver = false
  /** Set by the first `write`. A body that is written at once needs no stream. */
  #stream: ReadableStreamDefaultController<Uint8Array> | undefined
  #onRead: (() => void) | undefined

  constructor(respond: (response: Response) => void, isHead: boolean) {
    this.#respond = respond
    this.#hasBody = !isHead
  }

  get writableLength(): number {
    return -(this.#stream?.desiredSize ?? 0)
  }

  setHeader(name: string, value: string): void {
    this.#headers.set(name, value)
  }

  writeHead(status: number, fields: Array<string>): this {
    for (let at = 0; at < fields.length; at += 2) this.#headers.append(fields[at]!, fields[at + 1]!)
    // The connection belongs to the server.
    this.#headers.delete("connection")
    this.statusCode = status
    this.headersSent = true
    if (bodilessStatuses.has(status)) this.#hasBody = false
    return this
  }

  /** Calls `onRead` when the reader asks for more. */
  write(data: string | Uint8Array, onRead?: () => void): void {
    if (this.#isOver) return
    if (!this.#hasBody) return onRead?.()
    this.#onRead = onRead ?? this.#onRead
    this.#openStream().enqueue(typeof data === "string" ? utf8.encode(data) : data)
  }

  end(data?: string | Uint8Array): void {
    if (this.#isOver) return
    if (this.#stream === undefined) this.#send(this.#hasBody ? (data ?? null) : null)
    else {
      if (data !== undefined) this.write(data)
      this.#stream.close()
    }
    this.#isOver = true
  }

  /** Makes the body fail, so that a part never looks complete. */
  destroy(): void {
    if (this.#isOver) return
    this.#isOver = true
    if (this.#stream === undefined) this.#respond(brokenOff())
    else this.#stream.error(new Error("the gateway broke off this response"))
    this.broken.openUnsafe()
  }

  /** Sends a response of the program's own routes, as fast as it is read. */
  relay({ body, headers, status }: Response): Effect.Effect<void> {
    this.writeHead(status, Array.from(headers).flat())
    if (body === null) return Effect.sync(() => this.end())
    this.#openStream()
    return Stream.fromReadableStream({ evaluate: () => body, onError: (error) => error }).pipe(
      Stream.runForEach((chunk: Uint8Array) =>
        Effect.callback<void>((resume) => this.write(chunk, () => resume(Effect.void)))
      ),
      Effect.match({ onSuccess: () => this.end(), onFailure: () => this.destroy() })
    )
  }

  // Avoid `Stream.toReadableStream`: it closes its stream when its `signal` aborts, so a truncated file looks complete.
  #openStream(): ReadableStreamDefaultController<Uint8Array> {
    if (this.#stream !== undefined) return this.#stream
    const source: ConstructorParameters<typeof ReadableStream<Uint8Array>>[0] = {
      start: (controller) => void (this.#stream = controller),
      pull: () => {
        const onRead = this.#onRead
        this.#onRead = undefined
        onRead?.()
      },
      cancel: () => this.destroy()
    }
    this.#send(new ReadableStream(source, { highWaterMark: 0, size: (chunk) => chunk.length }))
    return this.#stream!
  }

  #send(body: string | Uint8Array | ReadableStream<Uint8Array> | null): void {
    this.#respond(new Response(body as never, { status: this.statusCode, headers: this.#headers }))
  }
}

/** Usually nobody is left to read it. */
const brokenOff = () =>
  toResponse(new Problem(500, "the request broke off before its response", { code: "Aborted" }))

/** For a problem that does not pass the dispatcher. */
export const toResponse = ({ headers, json, status }: Problem): Response =>
  new Response(json, { status, headers: { "content-type": problemMediaType, ...headers } })
