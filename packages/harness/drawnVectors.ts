/** Draws writes of documents with vectors, and searches. `nearest` says what a search must find. */

type Document = { readonly _id: string; readonly [field: string]: any }
export interface Search {
  readonly collection: string
  readonly filter: Record<string, any>
  readonly sort?: ReadonlyArray<readonly [string, 1 | -1]>
}

export const collection = "things"
export const indexes = [
  { name: "byOrg", keys: ["org", "deep.v.$vector"] },
  { name: "all", keys: ["deep.v.$vector"] },
  { name: "byTag", keys: ["tags", "deep.v.$vector"] },
  { name: "n", keys: ["n"] }
]

export const drawer = (seed: number, ids: number) => {
  let state = seed
  const below = (max: number) => (state = (state * 48_271) % 0x7fff_ffff) % max
  const pick = <A>(all: ReadonlyArray<A>) => all[below(all.length)]!
  /** Most have 19 dimensions. Those with 2 have many equal scores. */
  const vector = (length = pick([19, 19, 19, 19, 2])) =>
    Uint8Array.from({ length }, () => (length === 2 ? pick([1, 2, 255]) : 1 + below(255)))
  const notVectors = [null, "text", [1, 2], new Uint8Array(19), new Uint8Array(), [vector()]]
  const deep = () => {
    const kind = below(20)
    if (kind === 0) return [{ v: vector() }]
    return { v: kind === 1 ? pick(notVectors) : vector() }
  }
  const id = () => (below(50) === 0 ? pick(["\u0000", "😀", "\uffff"]) : `d${below(ids)}`)
  const fields = () => ({ org: below(3), n: below(40), tags: [below(3), below(3)], deep: deep() })

  const search = (): Search => {
    const $near = {
      field: "deep.v",
      vector: vector(),
      ...(below(3) === 0 && { minScore: pick([0, 0.3, 1]) })
    }
    const others = pick<object>([
      {},
      { org: below(3) },
      { org: below(3), n: { $ne: 3 } },
      { org: { $in: [0, 2] } },
      { tags: { $in: [0, 1] } },
      { n: below(40) },
      { n: { $gt: 30 }, org: 1 }
    ])
    const sort = pick<Search["sort"]>([
      undefined,
      undefined,
      undefined,
      [
        ["$score", -1],
        ["n", 1]
      ],
      [["$score", 1]],
      [["n", -1]]
    ])
    return { collection, filter: { ...others, $near }, ...(sort && { sort }) }
  }

  const write = (): any => {
    const kind = below(40)
    const update = { _tag: "UpdateDocument", collection, id: id() }
    if (kind < 24) return { ...update, replace: fields(), upsert: true }
    if (kind < 30) return { ...update, set: { deep: deep() } }
    if (kind < 35) return { ...update, set: { n: below(40) } }
    if (kind < 39) return { _tag: "DeleteDocument", collection, id: id() }
    return { _tag: "DeleteDocuments", ...search(), limit: 2 }
  }
  return { below, pick, search, write }
}

const dot = (a: Int8Array, b: Int8Array) => a.reduce((sum, value, at) => sum + value * b[at]!, 0)

const passes = (value: unknown, condition: any) => {
  const values = [value].flat() as Array<number>
  if (condition.$in) return values.some((each) => condition.$in.includes(each))
  if ("$ne" in Object(condition)) return value !== condition.$ne
  return "$gt" in Object(condition) ? values[0]! > condition.$gt : value === condition
}

/** The ids of all matches, in order, by a plain scan that shares no code with the store. */
export const nearest = (
  all: ReadonlyArray<Document>,
  { filter, sort = [["$score", -1]] }: Search
) => {
  const { $near, ...others } = filter
  const wanted = new Int8Array($near.vector)
  const scored = all.flatMap((document): Array<Document> => {
    const { v } = document["deep"]
    if (!(v instanceof Uint8Array) || v.length !== wanted.length) return []
    const own = new Int8Array(v)
    const $score = dot(wanted, own) / Math.sqrt(dot(wanted, wanted) * dot(own, own))
    const isMatch = Object.entries(others).every(([name, test]) => passes(document[name], test))
    return isMatch && $score >= ($near.minScore ?? -1) ? [{ ...document, $score }] : []
  })
  const keys = [...sort, ["_id", sort.at(-1)![1]] as const]
  const compare = (a: Document, b: Document) => {
    const [name, sign] = keys.find(([each]) => a[each] !== b[each])!
    return a[name] < b[name] ? -sign : sign
  }
  return scored.toSorted(compare).map(({ _id }) => _id)
}
