/**
 * Visits finished work in the order of its end, pass after pass, without reading again and again what has to stay.
 *
 * ```
 * 0 ──────── lap ──────── front ──────── before
 *   what has stayed so far    what no pass has seen
 * ```
 *
 * Each pass goes from the front to its limit. It also goes a part of a lap through what has stayed, so that is
 * removed once it is free. Laps end when nothing changes any more (WF53).
 */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import { fromLocalReplica } from "./collections.ts"
import { dateOf } from "./envelopes.ts"

/** Documents in the order of an index: that of the paths of `filter`, then `order`. */
export interface Range<A, E> {
  readonly collection: string
  readonly filter: Fields
  /** The first path has the time of the end. */
  readonly order: readonly [string, ...Array<string>]
  readonly hasDates?: boolean
  /** What stays once stays for ever, so there are no laps. */
  readonly isFinal?: boolean
  /** Takes documents out of the range, and returns how many. */
  readonly visit: (page: ReadonlyArray<Found<A>>) => Effect.Effect<number, E>
}

export interface Pass {
  readonly beforeMs: number
  /** Whether anything has changed since the last pass. */
  readonly hasNews: boolean
  readonly pageSize?: number
  /** Asked before each page. */
  readonly isEnough?: Effect.Effect<boolean>
}

export const endOfTime = 8.64e15
/** A lap passes so many documents that stay in each pass, and more under load. */
const stayingPerPass = 1000

const queryOf = <A, E>(range: Range<A, E>, fromMs: number, beforeMs: number) => {
  const { collection, filter, hasDates, order } = range
  const valueOf = (ms: number) => (hasDates ? dateOf(Math.max(0, ms)) : ms)
  return {
    collection,
    filter: { ...filter, [order[0]]: { $gte: valueOf(fromMs), $lt: valueOf(beforeMs) } },
    sort: order.map((path) => [path, 1] as const)
  }
}

/**
 * Makes a sweep, which remembers its place in each range. A pass returns the earliest end that is still to be
 * visited: 0 during a lap, `Infinity` if there is none.
 */
export const make = Effect.gen(function* () {
  const { documents } = yield* Database
  const places = new Map<string, { frontMs: number; lapMs: number; lapsOwed: number }>()

  /** Visits pages until `stayingMax` documents have stayed. */
  const walk = Effect.fnUntraced(function* <A, E>(
    range: Range<A, E>,
    { beforeMs, isEnough = Effect.succeed(false), pageSize: limit = 1000 }: Pass,
    fromMs: number,
    stayingMax: number
  ) {
    const query = queryOf(range, fromMs, beforeMs)
    const progress = { lastMs: fromMs, seen: 0, stayed: 0, isAtEnd: false }
    let cursor: string | undefined
    // A walk is resumed by time, so it gets past the time at which it began.
    const mayGoOn = () => progress.stayed < stayingMax || progress.lastMs === fromMs
    while (!progress.isAtEnd && mayGoOn() && !(yield* isEnough)) {
      const { found, next } = yield* documents.read(query, { ...fromLocalReplica, limit, cursor })
      if (found.length > 0) {
        progress.stayed += found.length - (yield* range.visit(found as ReadonlyArray<Found<A>>))
        progress.seen += found.length
        progress.lastMs = Number(found.at(-1)!.document[range.order[0]])
      }
      cursor = next
      progress.isAtEnd = next === undefined
    }
    return progress
  })

  return Effect.fnUntraced(function* <A, E>(range: Range<A, E>, pass: Pass) {
    const key = JSON.stringify([range.collection, range.filter])
    const place = places.get(key) ?? { frontMs: 0, lapMs: 0, lapsOwed: 0 }
    places.set(key, place)
    const beforeMs = Math.min(pass.beforeMs, endOfTime)
    const behind = { ...pass, beforeMs: Math.min(beforeMs, place.frontMs) }
    // The present lap has already passed some of what the news may have freed.
    if (pass.hasNews && !range.isFinal) place.lapsOwed = place.lapMs === 0 ? 1 : 2

    const front = yield* walk(range, { ...pass, beforeMs }, place.frontMs, Infinity)
    place.frontMs = front.lastMs
    if (place.lapsOwed > 0) {
      const lap = yield* walk(range, behind, place.lapMs, stayingPerPass + 2 * front.seen)
      place.lapMs = lap.isAtEnd ? 0 : lap.lastMs
      if (lap.isAtEnd) place.lapsOwed--
    }
    if (place.lapsOwed > 0) return 0
    const rest = queryOf(range, beforeMs, endOfTime)
    const { found } = yield* documents.read(rest, { ...fromLocalReplica, limit: 1 })
    return Number(found[0]?.document[range.order[0]] ?? Infinity)
  })
})

export type Sweep = Effect.Success<typeof make>
