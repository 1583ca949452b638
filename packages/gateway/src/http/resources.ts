/** Tracks the buffers and streams of one gateway, so that its memory is bounded whatever clients do (GW7). */
import { Shares } from "@distri/rpc/base/pure/Shares"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { GatewayLimits } from "../GatewayOptions.ts"
import { Problem } from "./problem.ts"

export interface Resources {
  readonly limits: GatewayLimits
  /** The requests in progress. */
  requests: number
  /** The body bytes received so far, summed over all requests in progress. */
  bodyBytes: number
  /** For each body that is awaited, the longest silent first: ends its request if it has stalled, and says so. */
  readonly awaited: Set<() => boolean>
  readonly unsent: UnsentResponses
  /** The open streams, uploads and WebSockets. */
  streams: number
  /** What each party has of `requests`, `bodyBytes` and `streams` (FA22). */
  readonly shares: Readonly<Record<"requests" | "bodyBytes" | "streams", Shares>>
  /** Whether the gateway has been told to stop. It still serves until `draining` opens. */
  isStopping: boolean
  /** Opens when the gateway has stopped listening. */
  readonly draining: Latch.Latch
}

export const makeResources = (limits: GatewayLimits): Resources => ({
  limits,
  requests: 0,
  bodyBytes: 0,
  awaited: new Set(),
  unsent: new UnsentResponses(limits.bufferBytesMax),
  streams: 0,
  shares: { requests: new Shares(), bodyBytes: new Shares(), streams: new Shares() },
  isStopping: false,
  draining: Latch.makeUnsafe(false)
})

export const failAtLimit = (limit: keyof GatewayLimits) =>
  Effect.fail(
    new Problem(503, `the gateway has reached limits.${limit}; try again later`, {
      code: "Overloaded"
    })
  )

export const failBeyondShare = (limit: keyof GatewayLimits) =>
  Effect.fail(
    new Problem(
      503,
      `this user or address has its whole share of the gateway's limits.${limit}; end some requests, or try again later`,
      { code: "Overloaded" }
    )
  )

interface UnsentResponse {
  readonly bytes: number
  readonly disconnect: () => void
}

/**
 * The responses that wait for their clients to read. Over the limit, the clients that have waited longest are
 * disconnected, so slow clients cannot lock the others out.
 */
export class UnsentResponses {
  readonly #bytesMax: number
  readonly #oldestFirst = new Set<UnsentResponse>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Evicts only older responses to make room, so `response` is kept even if it alone exceeds the limit. */
  add(response: UnsentResponse): void {
    this.#bytes += response.bytes
    for (const oldest of this.#oldestFirst) {
      if (this.#bytes <= this.#bytesMax) break
      this.delete(oldest)
      oldest.disconnect()
    }
    this.#oldestFirst.add(response)
  }

  delete(response: UnsentResponse): void {
    if (this.#oldestFirst.delete(response)) this.#bytes -= response.bytes
  }
}
