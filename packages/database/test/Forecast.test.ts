import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import * as TestClock from "effect/testing/TestClock"
import * as State from "@distri/store/state/State"
import { makeMonitor } from "../src/node/writes/fullness.ts"
import { limitsOf } from "../src/node/replica/limits.ts"
import * as Forecast from "../src/node/pure/Forecast.ts"

const [hour, day] = [60, 1440]

/** The documents of each collection at a minute. */
type Sizes = (minute: number) => Record<string, number>

const amountsOf = (count: number) => ({ maxDocuments: count, maxBytes: 100 * count, memory: 0 })

/** With a limit of a million documents. */
const forecastAfter = (minutes: number, sizesAt: Sizes, maxBytes = Infinity) => {
  let history = Forecast.empty
  for (let minute = 0; minute <= minutes; minute++) {
    const sizes = Object.entries(sizesAt(minute))
    const collections = new Map(sizes.map(([name, count]) => [name, amountsOf(count)]))
    history = Forecast.record(history, minute * 60_000, () => collections)
  }
  assert.isAtMost(history.flat().length, 28)
  const used = amountsOf(Object.values(sizesAt(minutes)).reduce((sum, count) => sum + count, 0))
  const forecast = Forecast.estimate(
    history,
    used,
    { maxDocuments: 1e6, maxBytes, memory: 1 },
    (name) => name === "bounded"
  )
  if (forecast === undefined) return "none"
  const { collection, fullInMs, isSoon, limit } = forecast
  return `${isSoon ? "soon" : "later"}: ${collection}, ${limit} in ${(fullInMs / 3_600_000).toFixed(1)} h`
}

const fast: Sizes = (minute) => ({ users: 10_000, results: 6000 * minute })
const slow: Sizes = (minute) => ({ logs: 100 * minute })
const keys =
  (rate: number): Sizes =>
  (minute) => ({ [Forecast.keysName]: rate * minute })

it.each<[string, number, Sizes, string]>([
  ["too few samples", 2, fast, "none"],
  ["100 documents a second", 3, fast, "soon: results, maxDocuments in 2.7 h"],
  ["slow growth, at first", 6, slow, "later: logs, maxDocuments in 166.6 h"],
  ["slow growth, after an hour", hour, slow, "soon: logs, maxDocuments in 165.7 h"],
  ["room for weeks", 2 * day, (at) => ({ logs: 20 * at }), "later: logs, maxDocuments in 785.3 h"],
  ["room for years", day, (at) => ({ logs: at }), "none"],
  ["no growth", day, () => ({ logs: 900_000 }), "none"],
  ["no collection", hour, () => ({}), "none"],
  ["shrinking", hour, (at) => ({ logs: 900_000 - at }), "none"],
  ["one import", 6, (at) => ({ items: at < 5 ? 0 : 600_000 }), "none"],
  [
    "growth beside an import",
    6,
    (at) => ({ items: at < 5 ? 0 : 364_000, results: 6000 * at }),
    "soon: results, maxDocuments in 1.7 h"
  ],
  ["data that is deleted every 3 minutes", hour, (at) => ({ logs: 6000 * (at % 3) }), "none"],
  ["data that moves", hour, (at) => ({ open: 500_000 - 99 * at, closed: 99 * at }), "none"],
  ["a bound that is reached", hour, (at) => ({ results: Math.min(6000 * at, 60_000) }), "none"],
  ["a bounded collection that is filling up", hour, (at) => ({ bounded: 6000 * at }), "none"],
  [
    "a bounded collection with ever more groups",
    day,
    (at) => ({ bounded: 100 * at }),
    "soon: bounded, maxDocuments in 142.7 h"
  ],
  [
    "a sudden writer after a calm day",
    day + 6,
    (at) => ({ logs: 10 * at, results: 6000 * Math.max(0, at - day) }),
    "soon: results, maxDocuments in 2.6 h"
  ],
  ["generated keys that level off", 6, keys(6000), "none"],
  [
    "keys that fill it within their day",
    hour,
    keys(6000),
    "soon: (idempotency keys), maxDocuments in 1.8 h"
  ],
  ["keys of which a day's worth fits", 12 * hour, keys(300), "none"],
  [
    "a nightly job",
    4 * day + 12 * hour,
    (at) => ({ reports: 100_000 * Math.floor(at / day) }),
    "soon: reports, maxDocuments in 144.0 h"
  ]
])("[FL6] the forecast for %s", (_, minutes, sizesAt, expected) => {
  assert.equal(forecastAfter(minutes, sizesAt), expected)
})

it.each([0, 170, 700])(
  "[FL6] a nightly deletion at minute %i warns only if it comes late",
  (at) => {
    const purged =
      (rate: number): Sizes =>
      (minute) => ({ logs: rate * ((minute + day - at) % day) })
    for (let minute = 2 * day; minute < 3 * day; minute += 97)
      assert.notMatch(forecastAfter(minute, purged(550)), /^soon/)
    assert.match(forecastAfter(2 * day + at + 6 * hour, purged(800)), /^soon/)
    const sudden: Sizes = (minute) => ({
      ...purged(300)(minute),
      results: 6000 * Math.max(0, minute - 3 * day - at - hour)
    })
    assert.match(forecastAfter(3 * day + at + hour + 6, sudden), /^soon: results/)
  }
)

it("[FL6] the limit that is reached first decides", () => {
  assert.equal(forecastAfter(3, fast, 38_800_000), "soon: results, maxBytes in 1.0 h")
})

it.effect("[FL6] a node's forecast counts its idempotency keys", () =>
  Effect.gen(function* () {
    const spare = { bytes: Infinity }
    const memory = { heapBytes: 1e9, spare: () => spare, collect: () => {} }
    let state = State.empty
    const { check, fullness } = yield* makeMonitor(() => state, limitsOf({ memory }, false), false)
    for (let minute = 0; minute <= hour; minute++) {
      state = { ...state, keysFootprint: minute * 1e6 }
      yield* Effect.andThen(check, TestClock.adjust("1 minute"))
    }
    assert.deepInclude(fullness().forecast, { collection: Forecast.keysName, isSoon: true })
    assert.include(fullness().cure, "Each key is kept for a day")
  }).pipe(Effect.provide(Logger.layer([])))
)
