/** Distri in `vectors`: a client calls a query on one node. With `engine`, the documents are in PostgreSQL. */
import { Vector } from "@distri/core"
import * as Collections from "@distri/store/state/Collections"
import * as Selection from "@distri/store/query/Selection"
import { start as logStart, type LogTime } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import * as Effect from "effect/Effect"
import { setImmediate } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import type { Contender } from "../Benchmark.ts"
import { times } from "../limits/operations.ts"
import { fill } from "../lists/fill.ts"
import * as Cloud from "../log/Cloud.ts"
import { connectPostgres, servePostgres, urlOf } from "../postgres.ts"
import { Items, Nearest } from "./app.ts"
import { count, type Embeddings, type Find, load, measure } from "./embeddings.ts"

const options = new URL(import.meta.url).searchParams

const itemOf = ({ vectorOf }: Embeddings, n: number) => ({
  _id: `${n}`.padStart(26, "0"),
  of10: n % 10,
  of100: n % 100,
  embedding: Vector.from(vectorOf(n))
})

const usedBytes = async () => {
  // Buffers are freed after the collection.
  for (let round = 0; round < 3; round += 1) await setImmediate(runInNewContext("gc")())
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  return arrayBuffers + heapUsed
}

/** Heap and buffers of the documents and of one index, after a search of all its vectors. */
const measureMemory = async (embeddings: Embeddings) => {
  setFlagsFromString("--expose-gc")
  const before = await usedBytes()
  const spec = {
    uid: logStart,
    name: "items",
    options: {},
    indexes: [{ ...Items.indexes[0]!, unique: false }]
  }
  const empty = Collections.make(spec)
  const build = () => {
    const records = times(count, (n) =>
      Collections.toStored(empty, itemOf(embeddings, n), logStart)
    )
    const all = records.flatMap((made) => (made._tag === "Stored" ? [made.stored] : []))
    return (Work.finish(Collections.restore(spec, logStart, all)) as Collections.Put).collection
  }
  const collection = build()
  const $near = { field: "embedding", vector: Vector.from(embeddings.queryOf(0)) }
  const selection = Selection.parseRead({
    filter: { of10: { $in: times(10, (n) => n) }, $near },
    limit: 1
  })
  Work.finish(Selection.select(selection as Selection.Selection, collection, 0 as LogTime))
  return ((await usedBytes()) - before) / collection.documents.size
}

export const connect: Contender["connect"] = async () => {
  const embeddings = load()
  const port = options.has("engine") ? await servePostgres("disk") : undefined
  if (port !== undefined) process.env["BENCH_POSTGRES"] = urlOf(port)
  const client = await Cloud.connect(
    await Cloud.start(1, "memory", { program: Cloud.programOf(import.meta.url) })
  )
  const items = client.collection(Items)
  await Effect.runPromise(items.create)
  await Effect.runPromise(fill(items, 0, count, (n) => itemOf(embeddings, n)))
  if (port !== undefined) await connectPostgres(port, 1)`vacuum analyze`
  const find: Find = async (q, tenants) => {
    const payload = { tenants, tenant: q % tenants, vector: Vector.from(embeddings.queryOf(q)) }
    return (await Effect.runPromise(client.call(Nearest, payload))).map(({ _id }) => Number(_id))
  }
  let writes = 0
  const write = () =>
    Effect.runPromise(items.update(itemOf(embeddings, 0)._id, { set: { of100: 100 + writes++ } }))
  const bytes = port === undefined ? await measureMemory(embeddings) : 0
  return measure(embeddings, find, bytes, options.has("writes") ? write : undefined)
}
