/** The costliest operations that the limits in docs/database-reference.md allow, run in order. */
import type { Client } from "@distri/core/client/Client"
import { OpenSession } from "@distri/core/database/DatabaseServices"
import type { SingleOperation, UserOperation } from "@distri/store/command/Command"
import * as Limits from "@distri/store/command/Limits"
import type { Query } from "@distri/store/query/Query"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"

type Operation = Effect.Effect<unknown, unknown>
/** `watchers`: additional clients, because one connection allows at most 4,096 watches. */
export type Scenario = (
  client: Client["Service"],
  watchers: ReadonlyArray<Client["Service"]>
) => Record<string, Operation>

const collection = "c"
const longTimeout = { timeout: "5 minutes" } as const

const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const each = (count: number, concurrency: number | "unbounded", run: (n: number) => Operation) =>
  Effect.forEach(times(count, Number), run, { concurrency, discard: true })
const fields = (count: number, name = (n: number) => `f${n.toString(36)}`): Fields =>
  Object.fromEntries(times(count, (n) => [name(n), 1]))
const anyOf = (clause: (n: number) => Fields) => ({
  $or: times(Limits.filterClausesMax - 2, clause)
})
const indexOn = (...keys: ReadonlyArray<string>) => ({ name: keys.join("-"), keys })

const makeOperations = (
  client: Client["Service"],
  watchers: Parameters<Scenario>[1] = [client]
) => {
  const { documents } = client
  const execute = (operation: UserOperation) => documents.execute(operation, longTimeout)
  const batch = (count: number, make: (n: number) => SingleOperation) =>
    Effect.suspend(() => execute({ _tag: "Batch", operations: times(count, make) }))
  return {
    execute,
    batch,
    create: (options = {}) => execute({ _tag: "CreateCollection", collection, ...options }),
    fill: (batches: number, size: number, make: (n: number) => Fields) =>
      each(batches, 4, (at) =>
        batch(size, (n) => {
          const document = { _id: `${at * size + n}`, ...make(at * size + n) }
          return { _tag: "AddDocument", collection, document }
        })
      ),
    update: (count: number, change: object) =>
      batch(count, () => ({ _tag: "UpdateDocument", collection, id: "0", ...change })),
    index: (path: string, unique = false) =>
      execute({ _tag: "CreateIndex", collection, index: { ...indexOn(path), unique } }),
    deleteAll: (filter: Fields) =>
      execute({ _tag: "DeleteDocuments", collection, filter, limit: Limits.matchesMax }),
    count: (filter: Fields) => documents.count(collection, filter, longTimeout),
    read: (query: Omit<Query, "collection">) =>
      documents.read({ collection, ...query }, { ...longTimeout, limit: Limits.pageMax }),
    /** Opens watches, 2,000 a second, runs `write`, and waits until each watch has seen a change. */
    watch: (count: number, filter: (n: number) => Fields, write: Operation) => {
      const opened = Latch.makeUnsafe()
      let events = 0
      const one = (n: number) =>
        watchers[n % watchers.length]!.documents.watch({ collection, filter: filter(n) }).pipe(
          Stream.take(2),
          Stream.runForEach(() => (++events === count ? opened.open : Effect.void)),
          Effect.delay(n / 2)
        )
      const written = Effect.andThen(opened.await, Effect.delay(write, "1 second"))
      // At a numeric limit, Effect 4.2 interrupts recursively: one failed watch would overflow the stack.
      return Effect.all([each(count, "unbounded", one), written], { concurrency: 2 })
    }
  }
}

const lists: Scenario = (client) => {
  const { count, create, deleteAll, fill, read, update, watch } = makeOperations(client)
  const list = [...times(255_000, () => 0), ...times(1000, Number)]
  const all = { list: { $all: times(Limits.filterListMax, Number) } }
  const ranges = anyOf((n) => ({ list: { $lt: -n } }))
  return {
    "add 4 lists of 256,000 numbers": Effect.andThen(
      create(),
      fill(4, 1, () => ({ list }))
    ),
    "count, $all of 1,000": count(all),
    "200 such counts at once": each(200, 200, () => count(all)),
    "count, 198 ranges": count(ranges),
    "count, $type of 2,000": count({ list: { $type: times(2000, () => "date") } }),
    "deleteAll, 198 ranges": deleteAll(ranges),
    "sort by the list": read({ sort: [["list", -1]] }),
    "a batch of 100 updates": update(100, { inc: { n: 1 } }),
    "100 updates at once": each(100, 100, () => update(1, { inc: { n: 1 } })),
    "3 watches of 198 ranges": watch(3, () => ({ $nor: [ranges] }), update(1, { inc: { n: 1 } }))
  }
}

const objects: Scenario = (client) => {
  const { count, create, fill, read } = makeOperations(client)
  const list = times(170_000, () => ({}))
  const mixedSizes = [fields(25_000), ...times(30_000, () => ({ z: 1 }))]
  const add = fill(2, 1, (n) => ({ list: n === 0 ? list : mixedSizes }))
  const inside = (filter: Fields) => count({ list: { $elemMatch: filter } })
  return {
    "add lists of up to 170,000 objects": Effect.andThen(create(), add),
    "count, $elemMatch of 198": inside(anyOf((n) => ({ n }))),
    "count, $elemMatch of 1,000 empty filters": inside({
      $or: times(1000, () => ({ $nor: [{}] }))
    }),
    "count, 198 paths through the list": count(anyOf((n) => ({ [`list.f${n}`]: 2 }))),
    "count, $in of 1,000 objects": count({ list: { $in: times(1000, (n) => ({ n })) } }),
    "count, $all of 1,000 objects": count({ list: { $all: times(1000, (n) => ({ n })) } }),
    "count, equal to an object of 1,500 fields": count({ list: fields(1500) }),
    "sort by the list": read({ sort: [["list", 1]], projection: { include: ["n"] } }),
    "sort by 8 paths through the list": read({ sort: times(8, (n) => [`list.f${n}`, 1]) }),
    "project 200 paths": read({ projection: { exclude: times(200, (n) => `list.f${n}`) } })
  }
}

const wide: Scenario = (client) => {
  const { count, create, fill, read, update } = makeOperations(client)
  const map = fields(55_000)
  const one = { _tag: "AddDocument", collection, document: { map } } as const
  const deep = fields(23_000, (n) => `${n.toString(36)}${".a".repeat(Limits.pathMax - 1)}`)
  return {
    "add 12 objects of 55,000 fields": Effect.andThen(
      create(),
      fill(12, 1, () => ({ map }))
    ),
    "add one under a key": client.documents.execute(one, { ...longTimeout, idempotencyKey: "k" }),
    "count, 20 times $in of objects": count({
      $or: times(20, (n) => ({ map: { $in: [{ n }, {}] } }))
    }),
    "sort by the object": read({ sort: [["map", 1]], projection: { include: ["n"] } }),
    "a batch of 20 updates": update(20, { inc: { "map.f1": 1 } }),
    "update 55,000 paths": update(1, { inc: fields(55_000, (n) => `map.f${n.toString(36)}`) }),
    "unset 23,000 paths of 16 segments": update(1, { unset: Object.keys(deep) })
  }
}

const entries: Scenario = (client) => {
  const { create, deleteAll, fill, update } = makeOperations(client)
  const indexes = times(Limits.indexesMax, (n) => indexOn("list", `f${n}`))
  const list = times(Limits.indexEntriesMax - 1, Number)
  const add = fill(1, 100, () => ({ list }))
  return {
    "a batch of 100, each with 16 x 1,000 index entries": Effect.andThen(create({ indexes }), add),
    "update to 85,000 equal elements": update(2, { set: { list: times(85_000, () => true) } }),
    "delete them all": deleteAll({})
  }
}

const indexes: Scenario = (client) => {
  const { create, fill, index, read } = makeOperations(client)
  const add = fill(Limits.indexBuildMax / 100, 100, (n) => ({
    n,
    tags: times(9, (at) => `tag-${(n * 7919 + at) % 50_000}`),
    text: `${(n * 7919) % Limits.indexBuildMax}`.padStart(2600, "x")
  }))
  return {
    "add 100,000 documents": Effect.andThen(create(), add),
    "sort 10,000 long texts": read({ filter: { n: { $lt: Limits.sortMax } }, sort: [["text", 1]] }),
    "an index of 1,000,000 entries": index("tags"),
    "a unique index of 250 MiB": index("text", true)
  }
}

const million: Scenario = (client) => {
  const { count, create, deleteAll, fill, update } = makeOperations(client)
  const add = fill(10_000, 100, (n) => ({ n, city: `city-${n % 500}`, text: "x".repeat(100) }))
  return {
    "add 1,000,000 documents, 2 indexes": Effect.andThen(
      create({ indexes: [indexOn("n"), indexOn("city")] }),
      add
    ),
    "update at the limit": update(1, { inc: { n: 1 } }),
    "count without an index": count({ text: "y" }),
    "deleteAll, 198 clauses, no match": deleteAll(anyOf((n) => ({ text: `${n}` }))),
    "deleteAll of 10,000": deleteAll({ n: { $gte: 500_000 } })
  }
}

const expiry: Scenario = (client) => {
  const { batch, create, execute, fill } = makeOperations(client)
  const until = new Date(Date.now() + 15_000)
  const add = fill(10, 100, () => ({ until, list: times(Limits.indexEntriesMax - 1, Number) }))
  const added = Effect.andThen(create({ expires: "until", indexes: [indexOn("list")] }), add)
  const due = Effect.suspend(() => Effect.sleep(until.getTime() + 2000 - Date.now()))
  const sixteen = times(Limits.indexesMax, (n) => indexOn(`f${n}`))
  return {
    "add 1,000 documents of 1,000 index entries": added,
    "all expire at once": Effect.andThen(due, execute({ _tag: "DeleteCollection", collection })),
    "1,000 collections of 16 indexes": each(10, 10, (at) =>
      batch(100, (n) => ({ _tag: "CreateCollection", collection: `c${at}-${n}`, indexes: sixteen }))
    )
  }
}

const keys: Scenario = (client) => {
  const operation = {
    _tag: "UpdateDocument",
    collection,
    id: "0",
    inc: { n: 1 },
    upsert: true
  } as const
  const write = (n: number) =>
    client.documents.execute(operation, { ...longTimeout, idempotencyKey: `${n}`.padEnd(128, "k") })
  return {
    "200,000 idempotency keys": Effect.andThen(
      makeOperations(client).create(),
      each(200_000, 100, write)
    )
  }
}

const sessions: Scenario = (client) => ({
  "100,000 sessions": each(100_000, 100, () => client.call(OpenSession, undefined, longTimeout))
})

const watches: Scenario = (client, watchers) => {
  const { create, fill, update, watch } = makeOperations(client, watchers)
  const own = watch(
    10_000,
    (to) => ({ to }),
    fill(100, 100, (to) => ({ to }))
  )
  return {
    "10,000 watches, a change for each": Effect.andThen(create(), own),
    "10,000 watches, one change for all": watch(
      10_000,
      (n) => ({ to: { $gte: -n } }),
      update(1, { inc: { n: 1 } })
    )
  }
}

export const scenarios: Record<string, Scenario> = {
  lists,
  objects,
  wide,
  entries,
  indexes,
  million,
  expiry,
  keys,
  sessions,
  watches
}
