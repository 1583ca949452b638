/** Distri in `search`: the typed client of one node, or with `engine`, typed calls inside a node on PostgreSQL. */
import * as Collection from "@distri/database/collection/Collection"
import * as Collections from "@distri/store/state/Collections"
import * as Footprint from "@distri/store/state/Footprint"
import { start as logStart } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { join } from "node:path"
import type { Contender } from "../Benchmark.ts"
import { openDatabase } from "../engine/openDatabase.ts"
import { fill } from "../lists/fill.ts"
import * as Cloud from "../log/Cloud.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { draw, measure, pageSize } from "./texts.ts"

const index = { name: "search", keys: ["subject.$words", "body.$words"], unique: false } as const

class Texts extends Collection.make("texts", {
  document: Schema.Struct({ _id: Schema.String, subject: Schema.String, body: Schema.String }),
  indexes: [index]
}) {}

const drawn = draw()

const embedded = async () => {
  const program = [join(import.meta.dirname, "../lists/node.ts")]
  const nodes = await Cloud.start(1, "memory", { program })
  // The heap that the node counts against its limit.
  const empty = Collections.make({ uid: logStart, name: "texts", options: {}, indexes: [] })
  const records = drawn.texts.flatMap((text) => {
    const made = Collections.toStored(empty, text, logStart)
    return made._tag === "Stored" ? [made.stored] : []
  })
  const built = Work.finish(Collections.restore({ ...empty, indexes: [index] }, logStart, records))
  if (built._tag !== "Put") throw new Error(`the texts are refused: ${built._tag}`)
  const bytes = Footprint.ofIndex(built.collection.indexes[0]!)
  return { documents: (await Cloud.connect(nodes)).documents, indexBytes: async () => bytes }
}

const onPostgres = async () => {
  const port = await servePostgres("disk")
  const indexBytes = async () => {
    const sql = connectPostgres(port, 1)
    await sql`vacuum analyze distri.stored, distri.entries, distri.changes`
    return Number((await sql`select pg_total_relation_size('distri.entries') as n`)[0]!["n"])
  }
  return { documents: (await openDatabase(port)).documents, indexBytes }
}

export const connect: Contender["connect"] = async () => {
  const start = new URL(import.meta.url).searchParams.has("engine") ? onPostgres : embedded
  const { documents, indexBytes } = await start()
  const texts = Collection.over(documents, Texts)
  await Effect.runPromise(texts.create)
  await Effect.runPromise(fill(texts, 0, drawn.texts.length, (n) => drawn.texts[n]!))
  return measure(drawn, await indexBytes(), async (words) => {
    const $search = { text: words.join(" "), fields: ["subject", "body"] } as const
    const read = texts.read({ filter: { $search }, sort: [["$score", -1]] }, { limit: pageSize })
    return (await Effect.runPromise(read)).found.map(({ document }) => document["_id"])
  })
}
