/**
 * Gives each collection of the model a trigger that keeps a sum, and a history. After every step, the sums equal a
 * recount, and a replay of the history gives the recorded fields.
 */
import { asSystem, Collection, db, History } from "@distri/core"
import { Array as Arr, Record, Schema, Struct } from "effect"
import type { Fields } from "./documents.ts"
import type { History as Steps } from "./history.ts"
import { type Data, references, type Release, type Side, sideOf, sides } from "./model.ts"
import { translate } from "./release.ts"

/** Such a cloud refuses direct writes, and its documents do not expire. */
export const withTriggers = (history: Steps): Steps => ({ ...history, hasTriggers: true })

/** An id is a side and an organisation. */
class Sums extends Collection.make("sums", {
  document: Schema.Struct({ _id: Schema.String, price: Schema.Int, count: Schema.Int }),
  open: true
}) {}

/** No upgrade changes their values, and cascades change some. */
const recorded = ["org", "note", "seen", ...Object.keys(references)]

/** Upgrades multiply the prices and fire nothing, so the sums are in the unit of the last release. */
const unitOf = (releases: ReadonlyArray<Release>, index: number, side: Side) =>
  releases.slice(index + 1).reduce((unit, release) => unit * release[side].factor, 1)

export const partsOf = ({ releases }: Steps, index: number, collections: Record<Side, any>) => {
  const release = releases[index]!
  const histories = Record.map(collections, (of, side) =>
    History.make(`${side}-history`, {
      of,
      fields: translate(release[side], recorded),
      retention: "1 day",
      open: true
    })
  )
  const handlers = sides.map((side) => {
    const [org, price] = translate(release[side], ["org", "price"])
    const add = (document: Fields, count: number) => {
      const inc = { count, price: count * document[price] * unitOf(releases, index, side) }
      return db(Sums).update(side + document[org], { inc }, { upsert: true })
    }
    return collections[side].trigger("sum", function* ({ after, before }: Fields) {
      if (before) yield* add(before, -1)
      if (after) yield* add(after, 1)
    })
  })
  const read = asSystem(function* () {
    const replayed = new Map<string, Fields>()
    for (const history of Object.values(histories))
      for (const entry of yield* db(history).find({ sort: [["at", 1]] })) replay(replayed, entry)
    const sums = yield* db(Sums).find({ filter: { $nor: [{ count: 0, price: 0 }] } })
    return { sums, documents: [...replayed.values()].toSorted(byId) }
  })
  const expectedOf = (data: Data) => ({
    sums: Object.entries(Arr.groupBy(data, ({ _id, org }) => sideOf(_id) + org))
      .map(([_id, all]) => ({
        _id,
        price:
          all.reduce((sum, { price }) => sum + price, 0) * unitOf(releases, index, sideOf(_id)),
        count: all.length
      }))
      .toSorted(byId),
    documents: data
      .map((each) => comparable(Struct.pick(each, ["_id", ...recorded])))
      .toSorted(byId)
  })
  return { collections: [Sums, histories], handlers, read, expectedOf }
}

const byId = (a: Fields, b: Fields) => (a["_id"] < b["_id"] ? -1 : 1)

/** The model does not know the time. */
const comparable = (document: Fields): Fields => ({
  ...document,
  ...("seen" in document && { seen: true })
})

/** An entry that does not continue the one before it leaves a mark. */
const replay = (documents: Map<string, Fields>, entry: History.Entry["Type"]) => {
  const { action, changes, documentId: _id } = entry
  const document: Record<string, unknown> = documents.get(_id) ?? { _id }
  let isGap = documents.has(_id) === (action === "add")
  for (const { after, before, field } of changes) {
    const name = field.replace(/2$/, "")
    isGap ||= name !== "seen" && JSON.stringify(before) !== JSON.stringify(document[name])
    if (after === undefined) delete document[name]
    else document[name] = after
  }
  if (isGap) documents.set(entry._id, { _id: `a gap before ${JSON.stringify(entry)}` })
  if (action === "delete") documents.delete(_id)
  else documents.set(_id, comparable(document))
}
