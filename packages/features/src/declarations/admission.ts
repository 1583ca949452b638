/** Checks a new declaration of a collection against what is stored, before the node changes anything (DB86, DB87). */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { parsePath } from "@distri/store/filter/Path"
import type { Query } from "@distri/store/query/Query"
import * as Base from "@distri/store/state/Base"
import * as IndexKeys from "@distri/store/state/IndexKeys"
import { expiryOf } from "@distri/store/state/toStored"
import * as Tree from "@distri/store/tree/Tree"
import { equals } from "@distri/store/value/Compare"
import type { Document } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import { gapsOf, hasInside } from "@distri/database/collection/schema/schemaDefaults"
import { currentForm } from "@distri/database/collection/upgrades/currentForm"
import { hasUnstableDefault } from "@distri/database/collection/upgrades/determinism"
import { suppliedBy, uniqueOnSupplied } from "@distri/database/collection/upgrades/supplied"
import { pathOf, storedIn, wantedBy } from "@distri/database/node/upgrades/transitions"
import { type Index, interimName, target } from "@distri/database/node/pure/Declarations"
import type { Found } from "@distri/database/protocol/Documents"
import type { Host } from "@distri/functions/Host"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import { identify, releasesIn } from "./records.ts"
import { throughOutages } from "./throughOutages.ts"

/** Only `detail` may quote the contents of a document. */
export class Refused extends Data.TaggedError("Refused")<{
  readonly collection: string
  readonly problem: string
  readonly fix: string
  readonly detail?: string
}> {
  override get message() {
    const { collection, detail, fix, problem } = this
    return `this release cannot start, because "${collection}" ${problem}. ${fix}${detail ? `\n${detail}` : ""}`
  }
}

const onPrevious = "while the previous release runs"

export const duplicates = Effect.fnUntraced(function* (
  { current, documents }: Host,
  definition: Any,
  { id, index }: { readonly id: string; readonly index: string }
) {
  const { collection } = definition
  const indexes = [...definition.indexes, ...(storedIn(current(), definition)?.indexes ?? [])]
  const keys = indexes.find(({ name }) => [name, interimName(name)].includes(index))?.keys ?? []
  const found = Option.getOrUndefined(
    yield* Effect.orElseSucceed(documents.get(collection, id), Option.none)
  )
  const values = keys.map(pathOf).map((path) => [path, found && valueAt(found.document, path)])
  const filter = Object.fromEntries(values)
  return yield* new Refused({
    collection,
    problem: `has duplicates in the new unique index "${index}", such as "${id}"`,
    fix: `Change or delete them ${onPrevious}, and deploy again. If no release runs, first start this one without that index`,
    detail: `"distri db find ${collection}" lists these with the filter ${JSON.stringify(filter)}`
  })
})

const valueAt = (document: object, path: string): unknown =>
  path.split(".").reduce<unknown>((value, name) => Object(value)[name], document)

const isNewUniqueIn = (indexes: ReadonlyArray<Index>) => (index: Index) =>
  index.unique && !indexes.some(({ keys, unique }) => unique && equals(keys, index.keys))

/** Fails with `Refused`. Reads the documents only if the schema or the expiry is new. */
export const check = Effect.fnUntraced(function* (
  host: Host,
  definition: Any,
  confirmed: ReadonlyArray<string>
) {
  const { collection } = definition
  const state = host.current()
  const stored = storedIn(state, definition)
  if (stored === undefined) return
  const [{ own, stored: base }, retired] = [
    wantedBy(definition, stored),
    releasesIn(state, definition)
  ]
  const final = target(base, { own, others: [], retired, addsExpiry: true })
  const command = `distri db index ${collection}`
  const undeclared = (what: string, line: string, flags: string) =>
    new Refused({
      collection,
      problem: `has ${what}, which this release does not declare`,
      fix: `To keep it, declare ${line}. Otherwise run "${command} ${flags}" ${onPrevious}`
    })
  if (final.expires !== own.expires)
    return yield* undeclared(
      `an expiry by "${final.expires}"`,
      `expires: "${final.expires}"`,
      `--expires ${own.expires ?? "''"}`
    )
  const extra = final.indexes.find(isNewUniqueIn(own.indexes))
  if (extra !== undefined)
    return yield* undeclared(
      `the unique index "${extra.name}"`,
      `the index { name: "${extra.name}", keys: ${JSON.stringify(extra.keys)}, unique: true }`,
      `--drop ${extra.name}`
    )

  const confirmation = `${collection}:${own.expires}`
  const isConfirmed = own.expires === stored.expires || confirmed.includes(confirmation)
  const expires = isConfirmed ? undefined : own.expires
  // The store cannot find the duplicates that only an upgrade or a default shows.
  const unique = uniqueOnSupplied(definition).filter(isNewUniqueIn(stored.indexes))
  const { schema } = identify(host, definition)
  const isKnown = retired.some((each) => each.isAdmitted && each.schema === schema)
  if (isKnown && expires === undefined && unique.length === 0) return
  const total = Base.size(Tree.get(state.collections, collection)!)
  const { dated, duplicate, invalid, lacking } = yield* scan(host, definition, {
    expires,
    total,
    unique
  })
  if (!isKnown && invalid.count > 0)
    return yield* new Refused({
      collection,
      problem: `has documents that do not match its schema (${invalid.count}, such as "${invalid.id}")`,
      fix: `Make the field optional, give it a default, or add a Collection.upgrade. Or repair the documents ${onPrevious}`,
      detail: invalid.issue
    })
  if (!isKnown && lacking !== undefined)
    return yield* new Refused({
      collection,
      problem: `has documents without "${lacking.field}", such as "${lacking.id}". Its decoding default is random or reads the clock, so each read would show another value`,
      fix: `Make that default a constant, and compute the value of a new document with Schema.withConstructorDefault. Or, if the previous release has this default, run "distri migrate" ${onPrevious}`
    })
  if (duplicate !== undefined) return yield* duplicates(host, definition, duplicate)
  if (dated > 0)
    return yield* new Refused({
      collection,
      problem: `has documents that the new expiry by "${expires}" would delete (${dated})`,
      fix: `To confirm that, start with DISTRI_CONFIRM_EXPIRY=${[...confirmed.filter(Boolean), confirmation].join()} (the option confirmExpiry). Or run "${command} --expires ${expires}" ${onPrevious}, and deploy again`
    })
})

interface Sought {
  readonly expires: string | undefined
  readonly unique: ReadonlyArray<Index>
  readonly total: number
}

const hasUnstableInside = hasInside(hasUnstableDefault)

const scan = Effect.fnUntraced(function* (host: Host, definition: Any, sought: Sought) {
  const { collection } = definition
  const { decode, upgrade } = DocumentCodec.make(definition)
  const { ast } = definition.document
  let lacking: { field: string; id: string } | undefined
  const invalid = { count: 0, id: "", issue: "" }
  const seen = sought.unique.map(() => new Set<string>())
  let [done, dated] = [0, 0]
  let duplicate: { index: string; id: string } | undefined
  const examine = Effect.fnUntraced(function* (found: Found) {
    const id = String(found.document["_id"])
    const decoded = yield* Effect.exit(Effect.suspend(() => decode(found)))
    if (Exit.isFailure(decoded) && invalid.count++ === 0) {
      const error = Object(Cause.squash(decoded.cause))
      Object.assign(invalid, { id, issue: error.issue ?? `the schema throws ${String(error)}` })
    }
    if (hasUnstableInside(ast) && Exit.isSuccess(decoded)) {
      const upgraded = yield* Effect.orDie(upgrade(found))
      const gap = gapsOf(ast, upgraded, false).find(([, field]) => hasUnstableDefault(field))
      if (gap !== undefined) lacking ??= { field: gap[0].join("."), id }
    }
    if (sought.expires === undefined && seen.length === 0) return
    const document = (
      suppliedBy(definition) ? yield* currentForm(definition, found) : found.document
    ) as Document
    if (sought.expires !== undefined && expiryOf(sought.expires, document) !== Infinity) dated += 1
    for (const [at, index] of sought.unique.entries()) {
      const key = keyOf(index, document)
      if (key === undefined) continue
      if (seen[at]!.has(key)) duplicate ??= { index: index.name, id }
      seen[at]!.add(key)
    }
  })
  const reading = Effect.gen(function* () {
    for (let after: string | undefined = ""; after !== undefined;) {
      const query: Query = { collection, filter: { _id: { $gt: after } } }
      const page = yield* throughOutages(host.documents.read(query, { limit: 1000 }))
      for (const found of page.found) yield* examine(found)
      done += page.found.length
      after = page.next === undefined ? undefined : String(page.found.at(-1)!.document["_id"])
    }
  })
  const step = () => ({
    doing: `checks its schemas, at ${done} of ${sought.total} documents`,
    detail: collection,
    isWork: true
  })
  yield* (yield* CurrentStart).during(step, reading)
  return { dated, duplicate, invalid, lacking }
})

/** Undefined unless the document has exactly one value at each path. The migration reports other duplicates. */
const keyOf = (index: Index, document: Document): string | undefined => {
  for (const key of index.keys) {
    const path = parsePath(pathOf(key))
    const value = path._tag === "Issue" ? null : IndexKeys.singleValueAt(document, path)
    if ((value ?? IndexKeys.multiValued) === IndexKeys.multiValued) return undefined
  }
  const found = IndexKeys.keysOf({ ...index, unique: true }, document)
  return found._tag === "Keys" ? found.keys[0]!.slice(0, -document._id.length) : undefined
}
