/** The operations and generators from which `scenarios.ts` builds its scenarios. */
import type { Client } from "@distri/core/Client"
import type { SingleOperation, UserOperation } from "@distri/store/command/Command"
import * as Limits from "@distri/store/command/Limits"
import type { Query } from "@distri/store/query/Query"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Predicate from "effect/Predicate"
import * as Stream from "effect/Stream"

type Action = Effect.Effect<unknown, unknown>
/** Returns the scenario's operations by label. They run in this order. */
export type Scenario = (
  client: Client["Service"],
  /** Additional clients, because one connection allows at most 4,096 watches. */
  watchers: ReadonlyArray<Client["Service"]>
) => Record<string, Action>

export const collection = "c"
export const longTimeout = { timeout: "5 minutes" } as const

export const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
export const runTimes = (
  count: number,
  concurrency: number | "unbounded",
  run: (n: number) => Action
) => {
  const indexes = times(count, (n) => n)
  return Effect.forEach(indexes, run, { concurrency, discard: true })
}
export const makeFields = (count: number, name = (n: number) => `f${n.toString(36)}`): Fields =>
  Object.fromEntries(times(count, (n) => [name(n), 1]))
/** An `$or` just below the limit on the clauses of a filter. */
export const largestOrFilter = (clause: (n: number) => Fields) => ({
  $or: times(Limits.filterClausesMax - 2, clause)
})
/** An index that is named after its keys. The key `name.$suffixes` gives the name `name-suffixes`. */
export const indexOn = (...keys: ReadonlyArray<string>) => ({
  name: keys.join("-").replace(".$", "-"),
  keys
})

/** Succeeds only if the node rejects `action` with `tag`, which shows that the limit was reached. */
export const rejected = (tag: string, action: Action) =>
  Effect.matchEffect(action, {
    onSuccess: () => Effect.fail(`the limit was not reached: expected ${tag}`),
    onFailure: (error) => (Predicate.isTagged(error, tag) ? Effect.void : Effect.fail(error))
  })

export const makeOperations = (
  client: Client["Service"],
  watchers: ReadonlyArray<Client["Service"]> = [client]
) => {
  const { documents } = client
  const execute = (operation: UserOperation) => documents.execute(operation, longTimeout)
  const batch = (count: number, make: (n: number) => SingleOperation) =>
    Effect.suspend(() => execute({ _tag: "Batch", operations: times(count, make) }))
  return {
    execute,
    batch,
    create: (options = {}) => execute({ _tag: "CreateCollection", collection, ...options }),
    /** Adds `batches` times `size` documents, with the ids "0", "1", and so on. */
    fill: (batches: number, size: number, make: (n: number) => Fields) =>
      runTimes(batches, 4, (batchIndex) =>
        batch(size, (n) => {
          const document = { _id: `${batchIndex * size + n}`, ...make(batchIndex * size + n) }
          return { _tag: "AddDocument", collection, document }
        })
      ),
    /** Updates the document "0" `count` times, in one batch. */
    update: (count: number, change: object) =>
      batch(count, () => ({ _tag: "UpdateDocument", collection, id: "0", ...change })),
    index: (path: string, unique = false) =>
      execute({ _tag: "CreateIndex", collection, index: { ...indexOn(path), unique } }),
    deleteAll: (filter: Fields) =>
      execute({ _tag: "DeleteDocuments", collection, filter, limit: Limits.matchesMax }),
    count: (filter: Fields) => documents.count(collection, filter, longTimeout),
    read: (query: Omit<Query, "collection">) =>
      documents.read({ collection, ...query }, { ...longTimeout, limit: Limits.pageMax }),
    /** Opens `count` watches, runs `write` once all have emitted `ready`, and waits until all see it. */
    watch: (count: number, filter: (n: number) => Fields, write: Action) => {
      const allOpen = Latch.makeUnsafe()
      // Each watch takes `ready` and one change, so the first `count` events are all `ready`.
      let events = 0
      const runWatch = (n: number) =>
        watchers[n % watchers.length]!.documents.watch({ collection, filter: filter(n) }).pipe(
          Stream.take(2),
          Stream.runForEach(() => (++events === count ? allOpen.open : Effect.void))
        )
      const writeWhenOpen = Effect.andThen(allOpen.await, Effect.delay(write, "1 second"))
      // Unbounded, because with a numeric concurrency Effect 4.2 interrupts fibers recursively, and one
      // failed watch would overflow the stack.
      return Effect.all([runTimes(count, "unbounded", runWatch), writeWhenOpen], { concurrency: 2 })
    }
  }
}
