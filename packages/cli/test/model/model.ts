/**
 * What a write means, whoever makes it. The data is one list of documents, in which each migration and each cascade
 * has ended. There are two collections, `l` and `r`, and an id begins with the name of its collection.
 *
 * The model knows each field by its first name. `release.ts` translates.
 */
import { isDeepStrictEqual } from "node:util"
import { type Doc, type Fields, matches, now, type Query, select, updated } from "./documents.ts"

export const sides = ["l", "r"] as const
export type Side = (typeof sides)[number]
export const sideOf = (id: string) => id[0] as Side

/** A collection in one release. */
export interface Shape {
  /** The fields that it does not have yet, or no longer has. */
  readonly lacks: ReadonlyArray<string>
  readonly renamed: ReadonlyArray<string>
  readonly version: number
  /** How its upgrade is written, if it has one. */
  readonly upgrade?: "rest" | "spread" | "partial" | undefined
  /** The upgrade multiplies `price` by this. */
  readonly factor: number
  readonly unique: ReadonlyArray<string>
  readonly rules: readonly [read: keyof typeof rules, write: keyof typeof rules]
}
export type Release = Readonly<Record<Side, Shape>>
export type Data = ReadonlyArray<Doc>

export const defaults = { credits: 10, tags: ["new"], stats: { rank: 3 } }

/** The defaults inside objects and list elements. */
export const nested = {
  stats: { level: 1 },
  web: { path: "home", hits: 5 },
  members: { role: "reader" }
}

/** A constructor default, which only a new document gets. */
export const plan = "free"

export const references = {
  up: { isOwn: true, onDelete: "cascade" },
  across: { isOwn: false, onDelete: "cascade" },
  soft: { isOwn: false, onDelete: "clear" },
  list: { isOwn: true, onDelete: "clear" },
  hard: { isOwn: true, onDelete: "refuse" }
} as const
export const targetOf = (side: Side, field: string): Side =>
  references[field as "up"].isOwn === (side === "l") ? "l" : "r"

export const rules = {
  all: () => ({}),
  own: (org: string) => ({ org }),
  ownOrCheap: (org: string) => ({ $or: [{ org }, { price: { $lt: 3 } }] }),
  ownOrFree: (org: string) => ({ $or: [{ org }, { soft: { $exists: false } }] })
}

export type Reason =
  | "absent"
  | "condition"
  | "dangling"
  | "duplicate"
  | "forbidden"
  | "invalid"
  | "lossy"
  | "referred"

/** A rejection may name any of `reasons`. If there are none, the write must succeed. */
export interface Verdict {
  readonly reasons: ReadonlyArray<Reason>
  /** A rejection may also name these, although the write is valid. */
  readonly excuses?: ReadonlyArray<Reason>
  readonly data: Data
  readonly result?: unknown
}

/** A call of `db`. Without `changes` and `documents`, it deletes. */
export interface Write extends Query {
  readonly side: Side
  readonly method: string
  readonly user?: string | undefined
  readonly documents?: Data
  readonly changes?: Fields
  readonly options?: { upsert?: boolean; if?: Fields; returning?: string }
}

export const find = (data: Data, id: string) => data.find(({ _id }) => _id === id)
const idsAt = (document: Doc | undefined, field: string): Array<string> =>
  [document?.[field] ?? []].flat()
const parentsOf = (document: Doc) => [...idsAt(document, "up"), ...idsAt(document, "across")]
const those = (facts: Partial<Record<Reason, unknown>>) =>
  (Object.keys(facts) as Array<Reason>).filter((reason) => facts[reason])

export const inShape = <A extends Fields>({ lacks }: Shape, fields: A) =>
  Object.fromEntries(Object.entries(fields).filter(([field]) => !lacks.includes(field))) as A

const withNested = <A extends Fields>(fields: A): A => ({
  ...fields,
  ...Object.fromEntries(
    Object.entries(nested).flatMap(([name, inner]) => {
      const [value, fill] = [fields[name], (each: Fields) => ({ ...inner, ...each })]
      return value ? [[name, Array.isArray(value) ? value.map(fill) : fill(value)]] : []
    })
  )
})

export const withDefaults = (release: Release, document: Doc): Doc =>
  inShape(
    release[sideOf(document._id)],
    withNested({ ...defaults, members: [], made: now, ...document })
  )

export const created = (release: Release, document: Doc): Doc =>
  withDefaults(release, { plan, ...document })

/** The operators see the defaults of an object that they create, and those of their operands. */
const changed = (document: Doc, changes: Fields) => {
  const paths = Object.keys({ ...changes["set"], ...changes["inc"] })
  const web = paths.some((path) => path.startsWith("web.")) && { web: nested.web }
  return updated(
    { ...web, ...document },
    { ...changes, addToSet: withNested(changes["addToSet"] ?? {}) }
  )
}

export const migrated = (data: Data, release: Release): Data =>
  data.map((each) =>
    withDefaults(release, { ...each, price: each["price"] * release[sideOf(each._id)].factor })
  )

const may = (release: Release, user: string | undefined, document: Doc, rule: 0 | 1) =>
  user === undefined || matches(document, rules[release[sideOf(document._id)].rules[rule]](user))

export const visible = (release: Release, data: Data, side: Side, user?: string) =>
  data.filter((each) => sideOf(each._id) === side && may(release, user, each, 0))

/** Clears the references to documents that `data` lacks. */
const cleared = (data: Data, { soft, ...document }: Doc): Doc => ({
  ...document,
  ...(find(data, soft) && { soft }),
  list: idsAt(document, "list").filter((id) => find(data, id))
})

export const remove = (data: Data, ids: ReadonlyArray<string>): Verdict => {
  const gone = new Set(ids)
  for (const id of gone)
    for (const each of data) if (parentsOf(each).includes(id)) gone.add(each._id)
  const rest = data.filter(({ _id }) => !gone.has(_id))
  const referred = rest.some(({ hard }) => gone.has(hard))
  return { reasons: those({ referred }), data: rest.map((each) => cleared(rest, each)) }
}

const overlaid = (data: Data, documents: Data) =>
  select([...data.filter(({ _id }) => !find(documents, _id)), ...documents], { filter: {} })

/** Adds or replaces documents, and checks every constraint. */
const put = (release: Release, before: Data, documents: Data, user?: string): Verdict => {
  const data = overlaid(
    before,
    documents.map((each) => withDefaults(release, each))
  )
  const keys = data.map((each) => {
    const { unique } = release[sideOf(each._id)]
    return unique.length === 0
      ? each._id
      : [sideOf(each._id), ...unique.map((key) => each[key])].join()
  })
  const named = documents.flatMap((each) =>
    Object.keys(references).flatMap((field) =>
      idsAt(each, field).filter((id) => !idsAt(find(before, each._id), field).includes(id))
    )
  )
  const reasons = those({
    invalid: documents.some(({ credits, price }) => credits < 0 || price < 0),
    duplicate: new Set(keys).size < keys.length,
    dangling: named.some((id) => !find(visible(release, data, sideOf(id), user), id))
  })
  return { reasons, data }
}

export const write = (release: Release, data: Data, call: Write): Verdict => {
  const { changes, documents, filter, method, options = {}, side, user } = call
  const isAdd = method.startsWith("add")
  const found = isAdd ? [] : select(visible(release, data, side, user), call)
  const adds = isAdd || (options.upsert && found.length === 0)
  const whole = documents?.map((each) => created(release, each))
  const targets = adds
    ? (whole ?? [created(release, { ...filter, ...changes?.["setOnInsert"] })])
    : found
  const written = whole ?? (changes ? targets.map((each) => changed(each, changes)) : [])
  const verdict =
    written.length > 0
      ? put(release, data, written, user)
      : remove(
          data,
          found.map(({ _id }) => _id)
        )
  const reasons = those({
    absent: targets.length === 0 && ["update", "replace", "delete"].includes(method),
    condition: found.some((each) => !matches(each, options.if ?? {})),
    duplicate: adds && written.some(({ _id }) => find(data, _id)),
    forbidden: [...found, ...written].some(
      (each) => !may(release, user, each, 0) || !may(release, user, each, 1)
    )
  })
  const shown =
    options.returning === "after" ? written[0] && find(verdict.data, written[0]._id) : found[0]
  const count = /^(update|delete)./.test(method) ? found.length : undefined
  return {
    reasons: [...reasons, ...verdict.reasons],
    data: verdict.data,
    result: method.startsWith("find") ? shown : count
  }
}

/** All writes, or none. */
export const transaction = (release: Release, before: Data, calls: ReadonlyArray<Write>) => {
  let data = before
  const result: Array<unknown> = []
  for (const call of calls) {
    const verdict = write(release, data, call)
    if (verdict.reasons.length > 0) return verdict
    data = verdict.data
    result.push(verdict.result)
  }
  return { reasons: [], data, result }
}

export const load = (
  release: Release,
  data: Data,
  documents: Data,
  onConflict: string
): Verdict => {
  const fresh = documents.filter(({ _id }) => !find(data, _id))
  const verdict = put(release, data, onConflict === "keep" ? fresh : documents)
  const duplicate = onConflict === "fail" && fresh.length < documents.length
  return { ...verdict, reasons: [...verdict.reasons, ...those({ duplicate })] }
}

export interface Restore {
  readonly side: Side
  readonly filter: Fields
  readonly keep: boolean
  readonly drop: boolean
}

export const restore = (release: Release, data: Data, backup: Data, how: Restore): Verdict => {
  const isMatch = (each: Doc) => sideOf(each._id) === how.side && matches(each, how.filter)
  const current = (each: Doc) => find(data, each._id) ?? each
  const own = backup.filter((each) => isMatch(each) && isMatch(current(each)))
  const reached = new Set(own.map(({ _id }) => _id))
  for (const _ of backup)
    for (const each of backup)
      for (const field of ["up", "across"])
        if (reached.has(each[field]) && reached.has(current(each)[field])) reached.add(each._id)
  let written = backup.filter((each) =>
    find(data, each._id)
      ? !how.keep && own.includes(each) && !isDeepStrictEqual(each, current(each))
      : reached.has(each._id)
  )
  // Leaving out an orphan can make more of them.
  for (const _ of backup)
    written = written.filter((each) =>
      parentsOf(each).every((id) => find(data, id) ?? find(written, id))
    )
  const whole = overlaid(data, written)
  const newer = data.filter((each) => how.drop && isMatch(each) && !find(backup, each._id))
  const dropped = remove(
    whole,
    newer.map(({ _id }) => _id)
  )
  const { reasons } = put(release, [], dropped.data)
  const absent = !backup.some(isMatch)
  const lossy = backup.some(({ _id }) => find(whole, _id) && !find(dropped.data, _id))
  // A document that has to be dropped last still has its unique key.
  const duplicate =
    put(release, whole, []).reasons.length > 0 &&
    data.some(
      (each) =>
        find(written, each._id) &&
        [...parentsOf(each), ...idsAt(each, "hard")].some((id) => !find(dropped.data, id))
    )
  return {
    data: dropped.data,
    excuses: those({ duplicate }),
    reasons: [...dropped.reasons, ...reasons, ...those({ absent, lossy })]
  }
}
