/** Reads the body of one HTTP request, within the gateway's limits. */
import * as Effect from "effect/Effect"
import type { IncomingHttpHeaders } from "node:http"
import { isSuccessExit } from "@distri/rpc/codec/values/Parts"
import { Lease } from "@distri/rpc/codec/values/DecodeBudget"
import { countPassing } from "@distri/node/process/passingBytes"
import { budgetIn } from "@distri/rpc/codec/values/ServerBudget"
import { Problem } from "./problem.ts"
import { failAtLimit, failBeyondShare, type Resources } from "./resources.ts"

export abstract class RequestBody {
  readonly #headers: IncomingHttpHeaders
  readonly #resources: Resources
  #party: string | undefined
  #bytes = 0
  #lease: Lease | undefined
  #giveWay: (() => boolean) | undefined

  constructor(headers: IncomingHttpHeaders, resources: Resources) {
    this.#headers = headers
    this.#resources = resources
  }

  /** Whether the head has said that no body follows. Then there is no end to wait for. */
  protected isAbsent = false

  /** Passes on the next chunks, until the body ends or `onChunk` returns false. The client then has to wait. */
  protected abstract receive(onChunk: (chunk: Uint8Array) => boolean, onEnd: () => void): void

  /** Reads the whole request body, which counts towards `bufferBytesMax` until `release` is called. */
  read(): Effect.Effect<Uint8Array, Problem> {
    const { bodyBytesMax } = this.#resources.limits
    if (this.#isEncoded()) return failEncoded
    if (this.isAbsent) return Effect.succeed(noBytes)
    if (Number(this.#headers["content-length"]) > bodyBytesMax) return failTooLarge(bodyBytesMax)
    const { awaited } = this.#resources
    return Effect.clockWith((clock) =>
      Effect.callback((resume) => {
        const chunks: Array<Uint8Array> = []
        let heardMs = clock.currentTimeMillisUnsafe()
        const end: typeof resume = (result) => {
          awaited.delete(giveWay)
          resume(result)
        }
        const giveWay = () => {
          const hasStalled = clock.currentTimeMillisUnsafe() - heardMs >= silenceMs
          if (hasStalled) end(Effect.fail(requestTimedOut))
          return hasStalled
        }
        awaited.add((this.#giveWay = giveWay))
        this.receive(
          (chunk) => {
            heardMs = clock.currentTimeMillisUnsafe()
            if (awaited.delete(giveWay)) awaited.add(giveWay)
            collect(chunks, chunk)
            const refusal = this.hold(chunk.length)
            if (refusal !== undefined) end(refusal)
            return refusal === undefined
          },
          () => end(Effect.succeed(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)))
        )
      })
    )
  }

  /** Makes room for this request by ending one whose body has stalled, if there is one (GW78). */
  displaceSilent(): boolean {
    const [giveWay] = this.#resources.awaited
    return giveWay?.() ?? false
  }

  /**
   * Reads the next chunk of an upload, or `undefined` at its end. The chunk counts towards no limit. From now
   * on, only the pauses of the client are limited, and not the time of the whole request.
   */
  next(): Effect.Effect<Uint8Array | undefined, Problem> {
    if (this.#isEncoded()) return failEncoded
    return Effect.callback<Uint8Array | undefined>((resume) =>
      this.receive(
        (chunk) => {
          countPassing(chunk.length)
          // An empty chunk is no sign of progress.
          if (chunk.length > 0) resume(Effect.succeed(chunk))
          return chunk.length === 0
        },
        () => resume(Effect.succeed(undefined))
      )
    ).pipe(Effect.timeoutOrElse({ duration: "30 seconds", orElse: () => Effect.fail(stalled) }))
  }

  /** Whose shares of the limits the request uses. */
  get party(): string | undefined {
    return this.#party
  }

  /** Counts the request for `party` until `release` is called. Returns the refusal, if that has its share (FA22). */
  countFor(party: string): Effect.Effect<never, Problem> | undefined {
    const { limits, requests, shares } = this.#resources
    this.#count(-1)
    // `requests` includes this one. A stalled body may have made room for it beyond the limit.
    const hasRequest = shares.requests.allows(party, Math.max(1, limits.requestsMax - requests + 1))
    this.#party = party
    this.#count(1)
    return hasRequest ? undefined : failBeyondShare("requestsMax")
  }

  #count(sign: 1 | -1): void {
    const { shares } = this.#resources
    shares.requests.add(this.#party, sign)
    shares.bodyBytes.add(this.#party, sign * this.#bytes)
  }

  /** The most that `hold` accepts. */
  get bytesMax(): number {
    return this.#resources.limits.bodyBytesMax
  }

  /** Counts `bytes` towards the limits until `release` is called. Returns the refusal, if they exceed one. */
  hold(bytes: number): Effect.Effect<never, Problem> | undefined {
    const resources = this.#resources
    const { bodyBytesMax, bufferBytesMax } = resources.limits
    // Judged without this body, so that a lone one may fill the buffer.
    const shares = resources.shares.bodyBytes
    shares.add(this.#party, -this.#bytes)
    const isInShare = shares.allows(this.#party, bufferBytesMax - resources.bodyBytes + this.#bytes)
    this.#bytes += bytes
    resources.bodyBytes += bytes
    shares.add(this.#party, this.#bytes)
    if (this.#bytes > bodyBytesMax) return failTooLarge(bodyBytesMax)
    if (resources.bodyBytes > bufferBytesMax) return failAtLimit("bufferBytesMax")
    return isInShare ? undefined : failBeyondShare("bufferBytesMax")
  }

  /** Runs the decoder of the body. Its value counts towards the gateway's budget until `release` is called. */
  decode<A, E>(decoder: Effect.Effect<A, E>): Effect.Effect<A, E | Problem> {
    if (isSuccessExit(decoder)) return decoder
    return Effect.withFiber(({ context }) => {
      const lease = (this.#lease = new Lease(budgetIn(context)))
      return Effect.mapError(lease.provide(decoder), (error) =>
        lease.isOverloaded ? noMemory : error
      )
    })
  }

  /** Stops counting the request and its body towards the limits. The server calls it after the request. */
  release(): void {
    this.#resources.bodyBytes -= this.#bytes
    this.#count(-1)
    this.#party = undefined
    if (this.#giveWay) this.#resources.awaited.delete(this.#giveWay)
    this.#lease?.release()
  }

  #isEncoded(): boolean {
    return (this.#headers["content-encoding"] ?? "identity") !== "identity"
  }
}

/** Adds `chunk` to `chunks`. Merges them at times, because even a one-byte chunk takes about 100 bytes. */
export const collect = (chunks: Array<Uint8Array>, chunk: Uint8Array): void => {
  if (chunks.push(chunk) > 1024) chunks.push(Buffer.concat(chunks.splice(0)))
}

const noBytes = Buffer.alloc(0)

/** After this time without a byte, a body gives way at `requestsMax`. */
const silenceMs = 3000

/** The time in which a request has to arrive. */
export const requestTimeoutMs = 60_000
export const requestTimedOut = new Problem(408, "the request did not arrive in time")

const stalled = new Problem(408, "no part of the upload arrived for 30 s; send it again")

const failEncoded = Effect.fail(new Problem(415, "send the body without a Content-Encoding"))

const noMemory = new Problem(
  503,
  "the gateway has no memory left to decode this body; try again later, or give the gateway a larger heap (--max-old-space-size)",
  { code: "Overloaded" }
)

export const tooLarge = (bytesMax: number) =>
  new Problem(
    413,
    `the body is over the gateway's limit of ${bytesMax} bytes (limits.bodyBytesMax)`,
    { code: "BodyTooLarge" }
  )

export const failTooLarge = (bytesMax: number) => Effect.fail(tooLarge(bytesMax))
