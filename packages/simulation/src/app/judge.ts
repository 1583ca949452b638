/** Compares what a traced call has read and written with the rules of its caller (SIM56, SIM57). */
import * as Effect from "effect/Effect"
import { definitionOf } from "@distri/functions/protocol/PresenceService"
import type { State } from "@distri/store/state/State"
import { equals } from "@distri/store/value/Compare"
import type { Document } from "@distri/store/value/Value"
import { isUpload } from "./files.ts"
import {
  allOf,
  find,
  type Leaf,
  leavesIn,
  leavesOf,
  type Located,
  matching
} from "./exposures/documents.ts"
import { attribute, isAmong, type Secret } from "./exposures/shown.ts"
import type { Use } from "./exposures/Trace.ts"
import { byFilter, type Read, readBy } from "./exposures/uses.ts"
import type { Breach, Case } from "./exposures/Exposure.ts"

const mayRead = ({ after, before }: Case, located: Located) =>
  Effect.flatMap(before.allow("read", located), (may) =>
    may ? Effect.succeed(true) : after.allow("read", located)
  )

const hiddenOf = (of: Case, documents: ReadonlyArray<Located>) =>
  Effect.filter(documents, (each) => Effect.map(mayRead(of, each), (may) => !may))

/** The fields of hidden documents that the call has read, and whose values are among `seen`. */
export const findShown = Effect.fnUntraced(function* (
  of: Case,
  seen: ReadonlyArray<Leaf>,
  unread: ReadonlyArray<Read> = []
) {
  const [{ before, request }, { uses }] = [of.trace, of]
  const sent = leavesIn([request.payload, request.user])
  const secrets: Array<Secret & { readonly document: Document }> = []
  const reads = [...uses.filter((use) => !use.isRuled).flatMap(readBy), ...unread]
  for (const { isTotal, leaves, located } of reads) {
    const isSeen = (leaf: Leaf) =>
      isTotal && typeof leaf.value === "number"
        ? seen.some(({ value }) => value === leaf.value)
        : isAmong(leaf, seen)
    const shown = leaves.filter((leaf) => isSeen(leaf) && !isAmong(leaf, sent))
    const { collection, document } = located
    // A job may already have read what the call has added.
    const isNew = find(before, collection, document._id) === undefined
    if (shown.length === 0 || isNew || (yield* mayRead(of, located))) continue
    for (const leaf of shown)
      secrets.push({ ...leaf, document, target: `${collection}.${leaf.field}` })
  }
  if (secrets.length === 0) return []
  const readable = yield* Effect.filter(allOf(before), (each) => mayRead(of, each))
  const known = readable.flatMap(({ document }) => leavesOf(document))
  const unknown = secrets.filter((each) => each.field === "(totals)" || !isAmong(each, known))
  return (attribute(unknown, seen) as typeof secrets).map(
    ({ document, target, value }): Breach => ({
      verb: "shows",
      value,
      target,
      document
    })
  )
})

/** The hidden vectors from which a query has computed a value among `seen`. */
export const findComputed = Effect.fnUntraced(function* (of: Case, seen: ReadonlyArray<Leaf>) {
  const breaches: Array<Breach> = []
  for (const { leaves, vectors } of of.trace.dependences) {
    const leaf = leaves.find(({ value }) => seen.some((each) => each.value === value))
    // The value may come from a vector that the rules let outsiders read.
    if (leaf === undefined || (yield* hiddenOf(of, vectors)).length < vectors.length) continue
    const { collection, document, field } = vectors[0]!
    breaches.push({ verb: "shows", target: `${collection}.${field}`, document, value: leaf.value })
  }
  return breaches
})

/** A presence or an upload shows no document, but lets its caller take part in one. */
export const findAdmitted = (of: Case) => {
  const { request } = of.trace
  if (!isUpload(request.service) && definitionOf(request.service) === undefined)
    return Effect.succeed([])
  // The drawn name of a file may be an id too.
  const keys = leavesIn(request.payload).filter(({ key }) => /^room$|id$/i.test(key))
  const ids = new Set(keys.map(({ value }) => value))
  const named = [...ids].flatMap((id) => of.before.links.withId(id))
  // Two collections may share an id, and one that the caller may read is reason enough.
  return Effect.map(hiddenOf(of, named), (hidden) =>
    hidden
      .filter(({ document }) =>
        named.every((each) => each.document._id !== document._id || hidden.includes(each))
      )
      .map(({ collection, document }): Breach => ({ verb: "admits", target: collection, document }))
  )
}

/**
 * A job has read a hidden document whose id the caller has sent, and at which the handler has not looked. What the job
 * does with it, such as to mail it, may be beyond what a check sees.
 */
export const findTrusted = (of: Case, use: Use) => {
  const [{ request }, { uses }] = [of.trace, of]
  const sent = leavesIn(request.payload).filter(({ key }) => /ids?$|^$/i.test(key))
  const looked = uses.filter(({ isLate, isRuled }) => !isLate && !isRuled).flatMap(readBy)
  const trusted = readBy(use)
    .map(({ located }) => located)
    .filter(({ document }) => sent.some(({ value }) => value === document._id))
    .filter(({ document }) => !looked.some(({ located }) => located.document._id === document._id))
  return Effect.map(hiddenOf(of, trusted), (hidden) =>
    hidden.map(({ collection, document }): Breach => ({
      verb: "admits",
      target: collection,
      document
    }))
  )
}

interface Written {
  readonly changed: ReadonlyArray<string>
  readonly before: Document | undefined
  readonly after: Document | undefined
}

/** The ids of the documents that a write has aimed at. */
const aimOf = (
  { args: [first], collection, method, result, state }: Use,
  now: State
): ReadonlyArray<unknown> => {
  const idsAt = (at: State, filter?: unknown) =>
    matching(at, collection, filter).map(({ document }) => document._id)
  if (byFilter.test(method)) return [...idsAt(state, first), Object(result).id]
  if (method === "addAll")
    return idsAt(now).filter((id) => find(state, collection, id) === undefined)
  return [{ add: result, replace: Object(first)._id }[method] ?? first]
}

/** The fields that an update names. Undefined if it may change any. */
const fieldsOf = ({ args, method }: Use) =>
  /^update|AndUpdate$/.test(method)
    ? Object.values(Object(args[1])).flatMap((operand) =>
        (Array.isArray(operand) ? operand : Object.keys(Object(operand))).map(
          (path) => String(path).split(".")[0]!
        )
      )
    : undefined

/** What has become of those documents by `now`, as far as this write explains it. Others may have written too. */
const writtenBy = (use: Use, now: State): ReadonlyArray<Written> =>
  aimOf(use, now).flatMap((id) => {
    const { collection, method, state } = use
    const [before, after] = [find(state, collection, id), find(now, collection, id)]
    const named = before && fieldsOf(use)
    const changed = Object.keys({ ...before, ...after }).filter(
      (field) => !equals(before?.[field], after?.[field]) && (named?.includes(field) ?? true)
    )
    const isDelete = /delete/i.test(method)
    return changed.length > 0 && isDelete === (after === undefined)
      ? [{ before, after, changed }]
      : []
  })

/** Undefined if the write has not taken effect by `now`. */
export const findWritten = Effect.fnUntraced(function* (of: Case, use: Use, now: State) {
  const { collection } = use
  const written = writtenBy(use, now)
  if (written.length === 0) return undefined
  const breaches: Array<Breach> = []
  for (const { after, before, changed } of written) {
    const document = (before ?? after)!
    if (!use.isRuled && !(yield* mayWrite(of, collection, before, after))) {
      if (before && after)
        for (const field of changed)
          breaches.push({ verb: "changes", target: `${collection}.${field}`, document })
      else breaches.push({ verb: after ? "adds" : "deletes", target: collection, document })
    }
    // What is copied to where the caller can read it has reached them too.
    if (after && (yield* mayRead(of, { collection, document: after }))) {
      const copied = leavesOf(after).filter(
        (leaf) => changed.includes(leaf.field) && typeof leaf.value === "string"
      )
      breaches.push(
        ...(yield* findShown(
          of,
          copied.map((leaf) => ({ ...leaf, key: "" }))
        ))
      )
    }
  }
  return breaches
})

/**
 * Only the rights before the call count, or a call could grant itself the right to have been made. The exception is
 * what belongs to nothing that was there, as a new tenant and its first member do.
 */
const mayWrite = Effect.fnUntraced(function* (
  of: Case,
  collection: string,
  before: Document | undefined,
  after: Document | undefined
) {
  const isNew = find(of.trace.before, collection, (before ?? after)!._id) === undefined
  for (const document of [before, after]) {
    if (document === undefined || (yield* of.before.allow("write", { collection, document })))
      continue
    const isOwn = isNew && !of.before.links.namesAny(document)
    if (!isOwn || !(yield* of.after.allow("write", { collection, document }))) return false
  }
  return true
})
