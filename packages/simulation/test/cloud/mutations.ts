/**
 * A workload of mutations, each of which counts a counter and returns the count. Every call is repeated until
 * its outcome is known. So if each takes effect once, a counter answers each number up to its last value once.
 *
 * Each run of the handler also stores a random number. A query that returns any other number than the committed run
 * has read an uncommitted state.
 */
import { Client, Collection, db, Mutation, Query } from "@distri/core"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import assert from "node:assert/strict"
import { Items, drawItemId } from "./builds.ts"
import { isExpected } from "./outcomes.ts"

const Counted = Schema.Struct({ count: Schema.Int, draw: Schema.Int })

class Counts extends Collection.make("counts", {
  document: Schema.Struct({ _id: Schema.String, ...Counted.fields })
}) {}

class Undone extends Schema.TaggedError<Undone>()("Undone", { count: Schema.Int }) {}

/**
 * Also writes to `item`, which a build may be indexing. With `fails`, it fails after its writes. With `pauses`, it
 * leaves the leader's serial order.
 */
export class Count extends Mutation.make("Count", {
  payload: Schema.Struct({
    counter: Schema.String,
    item: Schema.String,
    fails: Schema.Boolean,
    pauses: Schema.Boolean
  }),
  success: Counted,
  error: Undone
}) {}

/** Needs no quorum, so even a leader that is cut off may answer. */
export class Peek extends Query.make("Peek", {
  payload: Schema.String,
  success: Schema.NullOr(Counted),
  consistency: "session"
}) {}

export const handlers = Layer.merge(
  Count.toLayer(function* ({ counter, fails, item, pauses }) {
    const count = (Option.getOrUndefined(yield* db(Counts).get(counter))?.count ?? 0) + 1
    const draw = yield* Random.nextIntBetween(0, 2 ** 30)
    if (pauses) yield* Effect.sleep(draw % 10)
    yield* db(Counts).replace({ _id: counter, count, draw }, { upsert: true })
    yield* Effect.ignore(db(Items).update(item, { inc: { visits: 1 } }))
    return fails ? yield* new Undone({ count }) : { count, draw }
  }),
  Peek.toLayer((counter) => Effect.map(db(Counts).get(counter), Option.getOrNull))
)

export interface Answer {
  readonly counter: string
  readonly count: number
  readonly draw: number
}

export interface Results {
  readonly answers: Array<Answer>
  readonly peeks: Array<Answer>
}

/** Returns the outcome, and the key of the call if it is known: the given one, or that of an error. */
const settle = Effect.fnUntraced(function* (
  payload: typeof Count.payloadSchema.Type,
  given: string | undefined
) {
  const client = yield* Client
  for (let key = given; ; yield* Effect.sleep("500 millis")) {
    const options = { timeout: 3_000, ...(key !== undefined && { idempotencyKey: key }) }
    const result = yield* Effect.result(client.call(Count, payload, options))
    if (result._tag === "Success") return { key, ...result.success, isUndone: false }
    const error = result.failure
    if (error._tag === "Undone") return { key, count: error.count, draw: 0, isUndone: true }
    if (!isExpected(error)) return yield* Effect.die(error)
    if ("idempotencyKey" in error) key = error.idempotencyKey ?? key
  }
})

/** Makes several calls at once, most of them on one counter, so that they share entries of the log. */
export const makeBurst = (
  name: string,
  nodes: ReadonlyArray<string>,
  { answers, peeks }: Results
) => {
  let calls = 0
  /** Calls with a known key. Each is repeated in a later burst, when the client has made other calls. */
  const repeats: Array<Effect.Effect<void, never, Client>> = []
  const call = Effect.gen(function* () {
    const counter = (yield* Random.next) < 0.7 ? "hot" : `${yield* Random.nextIntBetween(0, 4)}`
    const [fails, pauses] = [(yield* Random.next) < 0.1, (yield* Random.next) < 0.15]
    const payload = { counter, item: yield* drawItemId, fails, pauses }
    const given = (yield* Random.next) < 0.2 ? `${name}/${calls++}` : undefined
    const first = yield* settle(payload, given)
    assert.equal(first.isUndone, payload.fails)
    if (!first.isUndone) answers.push({ counter, count: first.count, draw: first.draw })
    if (first.key !== undefined)
      repeats.push(
        Effect.map(settle(payload, first.key), (again) => assert.deepEqual(again, first))
      )
  })
  const peek = (node: string) =>
    Client.use((client) => client.call(Peek, "hot", { node: node as never, timeout: 200 })).pipe(
      Effect.map((found) => found && peeks.push({ counter: "hot", ...found })),
      Effect.ignore
    )
  // Only a burst that meets a fault lasts this long.
  const peeking = Effect.forever(
    Effect.delay(Effect.forEach(nodes, peek, { concurrency: "unbounded" }), 500)
  )
  const calling = Effect.flatMap(Random.nextIntBetween(1, 6), (size) =>
    Effect.all([...repeats.splice(0), ...Array.from({ length: size }, () => call)], {
      concurrency: "unbounded"
    })
  )
  return Effect.raceFirst(calling, peeking)
}

export const findUncommittedRead = (results: ReadonlyArray<Results>): string | undefined => {
  const committed = new Set(results.flatMap(({ answers }) => answers.map(({ draw }) => draw)))
  const peek = results.flatMap(({ peeks }) => peeks).find(({ draw }) => !committed.has(draw))
  return peek && `a query has returned the count ${peek.count} of a run that never committed`
}

/** `answers`: those of all calls. */
export const findMiscount = (state: State, answers: ReadonlyArray<Answer>): string | undefined => {
  const documents = Tree.get(state.collections, Counts.collection)?.documents
  const stored = new Map(
    Array.from(documents ? Tree.entries(documents) : [], ([id, { document }]) => [
      id,
      document["count"]
    ])
  )
  for (const counter of new Set([...stored.keys(), ...answers.map((answer) => answer.counter)])) {
    const counts = answers
      .flatMap((answer) => (answer.counter === counter ? [answer.count] : []))
      .toSorted((a, b) => a - b)
    if (stored.get(counter) !== counts.length || counts.some((count, at) => count !== at + 1))
      return `the counter ${counter} is ${stored.get(counter)}, and ${counts.length} calls got ${counts}`
  }
  return undefined
}
