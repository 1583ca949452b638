/**
 * Keeps the counts of Effect's `RateLimiter` in the cloud's database, so that they hold for all processes.
 *
 * A key is one document, which is read, changed (`rateRules.ts`), and written if its revision is still the
 * same. The operations that wait for one key in one process share the next read and write.
 *
 * The collection `distri-rate-limiter` is a stored format: a document has the key's `state` as JSON.
 *
 * **Gotchas**: it is exact, so each admission waits for a write. The option `limit` of a service does not.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as Random from "effect/Random"
import { keyDigest } from "@distri/rpc/base/keyDigest"
import * as Checked from "@distri/rpc/base/Options"
import * as Table from "./boundedTable.ts"
import * as RateRules from "./rateRules.ts"

/** @category configuration */
export type Options = Table.Bounds

const place = "RateLimiterDistri.layer"
const checkOptions = Checked.checker<Options>(place, Table.boundsTable)

/**
 * Works in the handler of a service, and wherever `Database` or `Client` is provided to it or to its user.
 * Callers that wait, and name no `algorithm`, get a sliding window.
 *
 * @category layers
 */
export const layer = (
  options: Options = {}
): Layer.Layer<RateLimiter.RateLimiter | RateLimiter.RateLimiterStore> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const { run, store } = yield* makeStore(options)
      const context = Context.make(RateLimiter.RateLimiterStore, store)
      const plain = yield* Effect.provideContext(RateLimiter.make, context)
      const consume: typeof plain.consume = (call) => {
        const { algorithm, key, limit, onExceeded, tokens = 1 } = call
        if (algorithm !== undefined || onExceeded !== "delay") return plain.consume(call)
        const windowMs = Math.max(Duration.toMillis(call.window), 1)
        return [limit, windowMs, tokens].every((each) => each > 0 && each < Infinity)
          ? run("window", key, RateRules.slidingWindow(limit, windowMs, tokens))
          : plain.consume(call)
      }
      return Context.add(context, RateLimiter.RateLimiter, { ...plain, consume })
    })
  )

type AnyStep = RateRules.Step<RateRules.Expiring, unknown>

/** The steps that wait for a key, and their results in the same order. */
interface Group {
  readonly steps: Array<AnyStep>
  readonly results: Deferred.Deferred<ReadonlyArray<unknown>, RateLimiter.RateLimiterError>
}

const makeStore = Effect.fnUntraced(function* (options: Options) {
  checkOptions(options)
  const fork = yield* FiberSet.makeRuntime()
  const opened = yield* Table.open(place, "distri-rate-limiter", options, (table) => {
    /** The next group of each key that has a fiber. The fiber is the layer's, since it serves many callers. */
    const waiting = new Map<string, Group>()
    const serve = Effect.fnUntraced(function* (id: string) {
      for (let group = waiting.get(id)!; group.steps.length > 0; group = waiting.get(id)!) {
        waiting.set(id, newGroup())
        yield* Deferred.into(commit(table, id, group.steps), group.results)
      }
      waiting.delete(id)
    })
    return (id: string, step: AnyStep) => {
      const isIdle = !waiting.has(id)
      if (isIdle) waiting.set(id, newGroup())
      const { results, steps } = waiting.get(id)!
      const at = steps.push(step) - 1
      if (isIdle) fork(serve(id))
      return Effect.map(Deferred.await(results), (all) => all[at])
    }
  })
  const run = <State extends RateRules.Expiring, A>(
    algorithm: string,
    key: string,
    step: RateRules.Step<State, A>
  ) =>
    Effect.flatMap(opened, (join) =>
      join(keyDigest(algorithm, key), step as AnyStep)
    ) as Effect.Effect<A, RateLimiter.RateLimiterError>

  const store = RateLimiter.RateLimiterStore.of({
    fixedWindow: (call) => run("window", call.key, RateRules.fixedWindow(call)),
    tokenBucket: (call) => run("bucket", call.key, RateRules.tokenBucket(call)),
    adaptiveConsume: (call) => run("adaptive", call.key, RateRules.adaptiveConsume(call)),
    adaptiveFeedback: (call) =>
      call.status === 429 && call.retryAfter !== undefined
        ? run("adaptive", call.key, RateRules.adaptiveFeedback(call, call.retryAfter))
        : Effect.void
  })
  return { run, store }
})

const newGroup = (): Group => ({ steps: [], results: Deferred.makeUnsafe() })

const conflictTags = new Set(["RevisionMismatch", "DuplicateKey", "DocumentNotFound"])
const conflictsMax = 200

const commit = Effect.fnUntraced(
  function* (table: Table.Table, id: string, steps: ReadonlyArray<AnyStep>) {
    for (let conflicts = 1; ; conflicts += 1) {
      const result = yield* Effect.result(attempt(table, id, steps))
      if (result._tag === "Success") return result.success
      if (!conflictTags.has(result.failure._tag) || conflicts === conflictsMax)
        return yield* Effect.fail(result.failure)
      yield* Effect.sleep(yield* Random.nextIntBetween(0, Math.min(conflicts * 2, 20)))
    }
  },
  Effect.mapError((cause) => {
    const message = `${place} failed: ${cause.message}`
    return new RateLimiter.RateLimiterError({
      reason: new RateLimiter.RateLimitStoreError({ message, cause })
    })
  })
)

const attempt = Effect.fnUntraced(function* (
  table: Table.Table,
  id: string,
  steps: ReadonlyArray<AnyStep>
) {
  const found = yield* table.get(id)
  const nowMs = yield* Clock.currentTimeMillis
  const unexpired = (state?: RateRules.Expiring) =>
    state && RateRules.endOf(state) > nowMs ? state : undefined
  const before = unexpired(found && fromJson(found.document["state"] as string))
  let state = before
  const results = steps.map((step) => {
    const [next, result] = step(state, nowMs)
    state = unexpired(next)
    return result
  })
  // So a refusal costs no write.
  if (JSON.stringify(state) === JSON.stringify(before)) return results
  const after = state ?? { expiresMs: nowMs }
  const fields = { ...Table.stamp(nowMs, RateRules.endOf(after)), state: JSON.stringify(after) }
  yield* table.write(
    found === undefined
      ? { _tag: "AddDocument", document: { _id: id, ...fields } }
      : { _tag: "UpdateDocument", id, replace: fields, ifRev: found.rev }
  )
  return results
})

/** JSON has `null` for the end of an infinite window. */
const fromJson = (json: string): RateRules.Expiring =>
  JSON.parse(json, (_, value) => value ?? Infinity)
