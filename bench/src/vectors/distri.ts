/** Distri in `vectors`: a client calls a query on one node. With `engine`, the documents are in PostgreSQL. */
import { Vector } from "@distri/core"
import * as Collections from "@distri/store/state/Collections"
import * as Selection from "@distri/store/query/Selection"
import { start as logStart, type LogTime } from "@distri/store/value/LogIndex"
import type { Document } from "@distri/store/value/Value"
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
import { count, dimensions, type Embeddings, type Find, load, measure } from "./embeddings.ts"

const options = new URL(import.meta.url).searchParams

const fieldsOf = (n: number) => ({ _id: `${n}`.padStart(26, "0"), of10: n % 10, of100: n % 100 })
const itemOf = ({ vectorOf }: Embeddings, n: number) => ({
  ...fieldsOf(n),
  embedding: Vector.from(vectorOf(n))
})

const usedBytes = async () => {
  // Buffers are freed after the collection.
  for (let round = 0; round < 3; round += 1) await setImmediate(runInNewContext("gc")())
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  return arrayBuffers + heapUsed
}

/** The heap and buffers of `documents` and their `indexes`, after a search of all their vectors. */
const measureMemory = async (
  documentOf: (n: number) => Document,
  indexes: typeof Items.indexes
) => {
  const before = await usedBytes()
  const spec = {
    uid: logStart,
    name: "items",
    options: {},
    indexes: indexes.map((index) => ({ ...index, unique: false }))
  }
  const empty = Collections.make(spec)
  const build = () => {
    const records = times(count, (n) => Collections.toStored(empty, documentOf(n), logStart))
    const all = records.flatMap((made) => (made._tag === "Stored" ? [made.stored] : []))
    return (Work.finish(Collections.restore(spec, logStart, all)) as Collections.Put).collection
  }
  const collection = build()
  const $near = { field: "embedding", vector: new Uint8Array(dimensions).fill(1) }
  const selection = Selection.parseRead({
    filter: { of10: { $in: times(10, (n) => n) }, $near },
    limit: 1
  })
  Work.finish(Selection.select(selection as Selection.Selection, collection, 0 as LogTime))
  return ((await usedBytes()) - before) / collection.documents.size
}

/** With one index. The second figure leaves out what the documents take without a vector. */
const measureVectors = async (embeddings: Embeddings) => {
  setFlagsFromString("--expose-gc")
  const plain = await measureMemory(fieldsOf, [])
  const whole = await measureMemory((n) => itemOf(embeddings, n), Items.indexes.slice(0, 1))
  return { bytesPerDocument: whole, bytesPerVector: whole - plain }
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
  // The opposite of a query is no neighbour, so the recall stays comparable.
  let added = count
  const addTo = (q: number, tenants: number) => {
    const embedding = Vector.from(embeddings.queryOf(q).map((value) => -value))
    return Effect.runPromise(items.add({ ...fieldsOf(added++), of10: q % tenants, embedding }))
  }
  const sizes = port === undefined ? await measureVectors(embeddings) : {}
  return measure(embeddings, find, sizes, options.has("writes") ? addTo : undefined)
}
