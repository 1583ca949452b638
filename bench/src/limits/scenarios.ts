/**
 * The costliest operations that the limits in docs/reference/limits.md allow. A scenario's operations run
 * in order, and later ones use the data of earlier ones.
 *
 * `fill(batches, size, make)` adds `batches` batches of `size` documents. `update(count, change)` changes the
 * document "0" `count` times in one batch. `largestOrFilter` builds an `$or` of 198 clauses. The first two
 * arguments of `runTimes` are the count and the concurrency. `deleteAll` deletes at most 10,000 matches.
 * `watch(count, filter, write)` opens `count` watches, runs `write`, and waits until each has seen a change.
 */
import { DatabaseFull } from "@distri/database/protocol/DatabaseError"
import type { ResumeToken } from "@distri/database/protocol/Documents"
import * as Limits from "@distri/store/command/Limits"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { keys, results, sessions } from "./deduplication.ts"
import {
  collection,
  indexOn,
  largestOrFilter,
  longTimeout,
  makeFields,
  makeOperations,
  rejected,
  runTimes,
  times,
  type Scenario
} from "./operations.ts"

/** Multiplying by a prime, modulo the size of a range, shuffles the range deterministically. */
const shufflePrime = 7919

const lists: Scenario = (client) => {
  const { count, create, deleteAll, fill, read, update, watch } = makeOperations(client)
  const list = [...times(255_000, () => 0), ...times(1000, Number)]
  const allFilter = { list: { $all: times(Limits.filterListMax, Number) } }
  const ranges = largestOrFilter((n) => ({ list: { $lt: -n } }))
  return {
    "add 4 lists of 256,000 numbers": Effect.andThen(
      create(),
      fill(4, 1, () => ({ list }))
    ),
    "count, $all of 1,000": count(allFilter),
    "200 such counts at once": runTimes(200, 200, () => count(allFilter)),
    "count, 198 ranges": count(ranges),
    "count, $type of 2,000": count({ list: { $type: times(2000, () => "date") } }),
    "deleteAll, 198 ranges": deleteAll(ranges),
    "sort by the list": read({ sort: [["list", -1]] }),
    "a batch of 100 updates": update(100, { inc: { n: 1 } }),
    "100 updates at once": runTimes(100, 100, () => update(1, { inc: { n: 1 } })),
    "3 watches of 198 ranges": watch(3, () => ({ $nor: [ranges] }), update(1, { inc: { n: 1 } }))
  }
}

const objects: Scenario = (client) => {
  const { count, create, fill, read } = makeOperations(client)
  const list = times(170_000, () => ({}))
  const mixedSizes = [makeFields(25_000), ...times(30_000, () => ({ z: 1 }))]
  const add = fill(2, 1, (n) => ({ list: n === 0 ? list : mixedSizes }))
  const countElemMatch = (filter: Fields) => count({ list: { $elemMatch: filter } })
  return {
    "add lists of up to 170,000 objects": Effect.andThen(create(), add),
    "count, $elemMatch of 198": countElemMatch(largestOrFilter((n) => ({ n }))),
    "count, $elemMatch of 1,000 empty filters": countElemMatch({
      $or: times(1000, () => ({ $nor: [{}] }))
    }),
    "count, 198 paths through the list": count(largestOrFilter((n) => ({ [`list.f${n}`]: 2 }))),
    "count, $in of 1,000 objects": count({ list: { $in: times(1000, (n) => ({ n })) } }),
    "count, $all of 1,000 objects": count({ list: { $all: times(1000, (n) => ({ n })) } }),
    "count, equal to an object of 1,500 fields": count({ list: makeFields(1500) }),
    "sort by the list": read({ sort: [["list", 1]], projection: { include: ["n"] } }),
    "sort by 8 paths through the list": read({ sort: times(8, (n) => [`list.f${n}`, 1]) }),
    "project 200 paths": read({ projection: { exclude: times(200, (n) => `list.f${n}`) } })
  }
}

const wide: Scenario = (client) => {
  const { count, create, fill, read, update } = makeOperations(client)
  const map = makeFields(55_000)
  const addOperation = { _tag: "AddDocument", collection, document: { map } } as const
  const deepPaths = makeFields(23_000, (n) => `${n.toString(36)}${".a".repeat(Limits.pathMax - 1)}`)
  return {
    "add 12 objects of 55,000 fields": Effect.andThen(
      create(),
      fill(12, 1, () => ({ map }))
    ),
    "add one under a key": client.documents.execute(addOperation, {
      ...longTimeout,
      idempotencyKey: "k"
    }),
    "count, 20 times $in of objects": count({
      $or: times(20, (n) => ({ map: { $in: [{ n }, {}] } }))
    }),
    "sort by the object": read({ sort: [["map", 1]], projection: { include: ["n"] } }),
    "a batch of 20 updates": update(20, { inc: { "map.f1": 1 } }),
    "update 55,000 paths": update(1, { inc: makeFields(55_000, (n) => `map.f${n.toString(36)}`) }),
    "unset 23,000 paths of 16 segments": update(1, { unset: Object.keys(deepPaths) })
  }
}

const deep: Scenario = (client) => {
  const { count, create, fill, read, update } = makeOperations(client)
  const nest = (levels: number, inner: Fields, wrap: (inner: Fields) => Fields): Fields =>
    levels === 0 ? inner : wrap(nest(levels - 1, inner, wrap))
  const bottom = { list: times(250_000, () => 0) }
  const add = fill(4, 1, () => nest(Limits.depthMax - 2, bottom, (a) => ({ z: 1, a })))
  const filter = nest(Limits.filterDepthMax - 1, { n: 1 }, (inner) => ({ $nor: [inner] }))
  return {
    "add 4 documents of 100 levels": Effect.andThen(create(), add),
    "count, a filter of 20 levels": count(filter),
    "sort by the nested object": read({ sort: [["a", 1]], projection: { include: ["z"] } }),
    "a batch of 100 updates at 16 segments": update(100, {
      inc: { [`${"a.".repeat(Limits.pathMax - 1)}z`]: 1 }
    })
  }
}

const indexEntries: Scenario = (client) => {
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

const indexBuilds: Scenario = (client) => {
  const { create, fill, index, read } = makeOperations(client)
  const add = fill(Limits.indexBuildMax / 100, 100, (n) => ({
    n,
    tags: times(9, (tag) => `tag-${(n * shufflePrime + tag) % 50_000}`),
    text: `${(n * shufflePrime) % Limits.indexBuildMax}`.padStart(2600, "x")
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
    "update one document": update(1, { inc: { n: 1 } }),
    "count without an index": count({ text: "y" }),
    "deleteAll, 198 clauses, no match": deleteAll(largestOrFilter((n) => ({ text: `${n}` }))),
    "deleteAll of 10,000": deleteAll({ n: { $gte: 500_000 } })
  }
}

/** Fills the database to its default limit, which is above 1 GiB. The node needs a heap of 4 GiB. */
const gibibyte: Scenario = (client) => {
  const { count, create, deleteAll, execute, fill } = makeOperations(client)
  const add = fill(20_000, 100, (n) => ({ n, text: `${n}`.padStart(1050, "x") })).pipe(
    // A `DatabaseFull` below 1 GiB becomes another error, which `rejected` does not accept.
    Effect.mapError((error) =>
      error instanceof DatabaseFull && error.bytes < 2 ** 30
        ? `full at ${error.bytes} bytes`
        : error
    )
  )
  return {
    "add documents of 1 KiB until the database is full": Effect.andThen(
      create({ indexes: [indexOn("n")] }),
      rejected("DatabaseFull", add)
    ),
    "count without an index": count({ text: { $gt: "x".repeat(1050) } }),
    "deleteAll, no match": deleteAll({ text: "y" }),
    "delete the index": execute({ _tag: "DeleteIndex", collection, index: "n" })
  }
}

const pages: Scenario = (client) => {
  const { create, fill, read } = makeOperations(client)
  const add = fill(10, 100, (n) => ({ n, text: `${n}`.padStart(1050, "x") }))
  return {
    "add 1,000 documents of 1 KiB": Effect.andThen(create(), add),
    "200 pages of 768 KiB at once": runTimes(200, 200, () => read({})),
    // Ids compare as strings, so 190 of them are below "27".
    "200 pages of 200 KiB at once": runTimes(200, 200, () =>
      read({ filter: { _id: { $lt: "27" } } })
    )
  }
}

const history: Scenario = (client) => {
  const { create, execute, fill, update } = makeOperations(client)
  const { documents } = client
  let oldestToken: ResumeToken | undefined
  const saveOldestToken = Stream.runForEach(
    Stream.take(documents.watch({ collection }), 1),
    (event) =>
      Effect.sync(() => {
        if (event.kind === "ready") oldestToken = event.token
      })
  )
  const resume = (filter: Fields) =>
    Effect.suspend(() => Stream.runHead(documents.watch({ collection, filter, from: oldestToken })))
  const openCursor = documents.read({ collection }, { ...longTimeout, limit: 1, mode: "snapshot" })
  const add = fill(1000, 100, (n) => ({ n, text: "x".repeat(600) }))
  return {
    "100,000 changes of 64 MiB": Effect.all([create(), saveOldestToken, add]),
    "100 watches resume at the oldest": runTimes(100, 100, () => resume({ n: 99_999 })),
    "a watch of 198 clauses resumes": resume(largestOrFilter((n) => ({ n: 99_999 + n }))),
    "10,000 cursors on 64 versions": runTimes(64, 1, (round) =>
      Effect.andThen(
        update(1, { inc: { n: 1 } }),
        // 16 * 157 + 48 * 156 = 10,000
        runTimes(round < 16 ? 157 : 156, 100, () => openCursor)
      )
    ),
    "delete their collection": execute({ _tag: "DeleteCollection", collection })
  }
}

const queries: Scenario = (client) => {
  const { count, create, fill, index } = makeOperations(client)
  const { aggregate, distinct, live } = client.documents
  const large: ReadonlyArray<Fields> = [
    { list: times(80_000, Number) },
    { text: "É한".repeat(100_000) },
    { text: "a".repeat(500_000) },
    ...times(2, () => ({ map: makeFields(55_000) }))
  ]
  const add = fill(large.length, 1, (n) => ({ _id: `large-${n}`, ...large[n] }))
  const maxima = Object.fromEntries(times(32, (n) => [`f${n}`, { $max: "map" }]))
  // An aggregation that skips all of its groups computes them, but returns none.
  const skipAll = { collection, skip: 1_000_000 }
  return {
    "add 5 large documents": Effect.andThen(create(), add),
    "distinct of 80,000 elements": distinct(
      collection,
      "list",
      {},
      { ...longTimeout, limit: 40_000 }
    ),
    "refuse to group by an object of 55,000 fields": rejected(
      "InvalidQuery",
      aggregate({ ...skipAll, groupBy: times(4, () => "map") }, longTimeout)
    ),
    "32 maxima of that object": aggregate({ ...skipAll, fields: maxima }, longTimeout),
    "count, 198 times $contains": count(largestOrFilter((n) => ({ text: { $contains: `e${n}` } }))),
    "count, $contains of 250 characters": count({
      text: { $contains: "ab".padEnd(Limits.containsMax, "a") }
    }),
    "add 99,000 documents": fill(990, 100, (n) => ({ name: `Zoë ${n}` })),
    "an index of 880,000 suffixes": index("name.$suffixes"),
    "8 aggregations of 99,000 groups at once": runTimes(8, 8, () =>
      aggregate({ ...skipAll, groupBy: "name" }, longTimeout)
    ),
    "a live query of 10,000": Stream.runHead(live({ collection }, { limit: 10_000 }))
  }
}

const expiry: Scenario = (client) => {
  const { batch, create, execute, fill } = makeOperations(client)
  const until = new Date(Date.now() + 15_000)
  const add = fill(10, 100, () => ({ until, list: times(Limits.indexEntriesMax - 1, Number) }))
  const createAndFill = Effect.andThen(
    create({ expires: "until", indexes: [indexOn("list")] }),
    add
  )
  const awaitExpiry = Effect.suspend(() => Effect.sleep(until.getTime() + 2000 - Date.now()))
  const maxIndexes = times(Limits.indexesMax, (n) => indexOn(`f${n}`))
  return {
    "add 1,000 documents of 1,000 index entries": createAndFill,
    "all expire at once": Effect.andThen(
      awaitExpiry,
      execute({ _tag: "DeleteCollection", collection })
    ),
    "1,000 collections of 16 indexes": runTimes(10, 10, (batchIndex) =>
      batch(100, (n) => ({
        _tag: "CreateCollection",
        collection: `c${batchIndex}-${n}`,
        indexes: maxIndexes
      }))
    )
  }
}

const updates: Scenario = (client) => {
  const { create, execute, fill, update } = makeOperations(client)
  const updateAll = (changes: object) =>
    execute({
      _tag: "UpdateDocuments",
      collection,
      filter: {},
      limit: Limits.matchesMax,
      ...changes
    })
  const numbers = times(90_000, (n) => (n * shufflePrime) % 10_000)
  const $sort = times(8, (n) => [`f${n}`, 1])
  return {
    "add 100,000 documents": Effect.andThen(
      create(),
      fill(1000, 100, (n) => ({ n: n % 9973 }))
    ),
    "update and return 10,000, sorted without an index": updateAll({
      inc: { seen: 1 },
      sort: [["n", -1]],
      returning: "after"
    }),
    "a transaction reads 10,000 ten times, and writes 100": client.transaction(function* (tx) {
      yield* Effect.replicateEffect(
        tx.find({ collection, filter: {}, limit: Limits.matchesMax }),
        10
      )
      yield* Effect.replicateEffect(
        tx.execute({ _tag: "UpdateDocument", collection, id: "0", inc: { n: 1 } }),
        Limits.batchMax
      )
    }, longTimeout),
    "change expires and an index": execute({
      _tag: "AlterCollection",
      collection,
      expires: "until",
      indexes: [indexOn("n")]
    }),
    "addToSet of 90,000 values, by filter": updateAll({ addToSet: { set: { $each: numbers } } }),
    "push 10,000 objects, sorted by 8 paths": update(1, {
      push: { sorted: { $each: times(Limits.sortMax, (n) => ({ f0: numbers[n] })), $sort } }
    }),
    "pull by 198 clauses": update(1, { pull: { sorted: largestOrFilter((n) => ({ f0: -n })) } })
  }
}

const watches: Scenario = (client, watchers) => {
  const { create, fill, update, watch } = makeOperations(client, watchers)
  const oneChangePerWatch = watch(
    10_000,
    (to) => ({ to }),
    fill(100, 100, (to) => ({ to }))
  )
  return {
    "10,000 watches, a change for each": Effect.andThen(create(), oneChangePerWatch),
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
  deep,
  entries: indexEntries,
  indexes: indexBuilds,
  million,
  gibibyte,
  pages,
  history,
  queries,
  updates,
  expiry,
  keys,
  results,
  sessions,
  watches
}
