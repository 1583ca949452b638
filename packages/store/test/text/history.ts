/** Draws a log whose collections have indexes on `$words`, with the writes and refusals that concern those. */
import type { Operation } from "../../src/command/Command.ts"
import type { Entry } from "../../src/apply/apply.ts"
import { date } from "../../src/value/Compare.ts"
import { drawer, index } from "../../../harness/drawnTexts.ts"

const collection = "things"
const others = [
  { name: "body", keys: ["body.$words"], unique: false },
  { name: "body", keys: ["subject.$folded", "org", "body.$words"], unique: false }
]

export const history = (seed: number, length: number): ReadonlyArray<Entry> => {
  const { below, query, ticket } = drawer(seed)
  const pick = <A>(all: ReadonlyArray<A>) => all[below(all.length)]!
  const id = () => `${pick(["t", "t", "t", "€"])}${below(60)}`
  const org = () => pick([0, 1, 2, null, "€", "x".repeat(4060 + below(30)), [1], { a: 1 }])
  const many = () =>
    Array.from({ length: pick([100, 140, 4096, 4097]) }, (_, n) => `w${n}`).join(" ")
  const put = (fields = {}, _id = id()) => {
    const replace = { ...ticket(0), _id, ...fields }
    return { _tag: "UpdateDocument", collection, id: _id, replace, upsert: true }
  }
  const set = (fields: object) => ({ _tag: "UpdateDocument", collection, id: id(), set: fields })
  const background = () => pick([{}, { background: true }])
  const draws: ReadonlyArray<() => object> = [
    ...Array.from({ length: 6 }, () => put),
    () => put({ org: org() }),
    () => put({ org: pick([0, org()]), body: below(4) === 0 ? many() : "" }),
    () => set({ org: org() }),
    () => set({ subject: ticket(0).subject }),
    () => set({ due: date(below(2 * length)) }),
    () => ({ _tag: "DeleteDocument", collection, id: id() }),
    () => ({ _tag: "DeleteDocuments", collection, filter: query().filter, limit: 2 }),
    () => ({ _tag: "UpdateDocuments", collection, filter: query().filter, inc: { n: 1 } }),
    () => ({ _tag: "Batch", operations: [put(), put(), put({ org: org() })] }),
    () => ({ _tag: "ContinueBuild", collection, limit: 200 }),
    () =>
      pick([
        { _tag: "CreateIndex", collection, index: pick(others), ...background() },
        { _tag: "DeleteIndex", collection, index: "body" },
        { _tag: "ExpireDocuments" },
        {
          _tag: "AlterCollection",
          collection,
          indexes: [index],
          ...pick([{}, { expires: "due" }, { bytesMax: 60_000 + below(60_000) }]),
          ...background()
        }
      ])
  ]
  const operations = [
    { _tag: "SetLanguage", language: 4 },
    { _tag: "CreateCollection", collection, indexes: [index] },
    ...Array.from({ length }, () => pick(draws)())
  ] as ReadonlyArray<Operation>
  return operations.map((operation, at) => {
    const command = { language: at === 0 ? 1 : 4, sender: { _tag: "System" }, operation }
    return { index: at + 1, time: at, command } as Entry
  })
}
