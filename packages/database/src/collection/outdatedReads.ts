/**
 * Refuses a read or a write by filter of a client that outdated documents would make wrong (DB71). Unlike `db`, a
 * client cannot read them as they would be migrated, since it does not have the documents.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { pageDefault, pageMax } from "@distri/store/command/Limits"
import { InvalidCommand, InvalidQuery } from "@distri/store/command/Refusal"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { equals } from "@distri/store/value/Compare"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import type { Documents, Found, ReadOptions } from "../protocol/Documents.ts"
import { pickDefined } from "../protocol/pickDefined.ts"
import type { OpenChanges } from "../protocol/WatchPoll.ts"
import { currentForm } from "./upgrades/currentForm.ts"
import {
  type Difference,
  fieldOf,
  fieldsIn,
  loosen,
  misread,
  nearFieldsIn,
  note,
  type Tested
} from "./upgrades/differences.ts"
import type { Any } from "./schema/Step.ts"
import { missing, suppliedBy } from "./upgrades/supplied.ts"
import { type UseChecks, useChecksOf } from "./uses.ts"

type Find<E> = (filter: Fields, limit: number) => Effect.Effect<ReadonlyArray<Found>, E>

/** Of a query, an aggregation or a write by filter, which nothing has validated yet. */
const testedBy = (request: unknown): Tested => {
  const { due, fields, filter = {}, groupBy, sort } = Object(request)
  const computed = Object.values(Object(fields)).flatMap((field) => Object.values(Object(field)))
  const isOfGroups = (fields ?? groupBy) !== undefined
  const sorted = isOfGroups || !Array.isArray(sort) ? [] : sort.map((key) => key?.[0])
  const isScored = !isOfGroups && (sorted.length === 0 || sorted.includes("$score"))
  const scored = isScored ? nearFieldsIn(filter) : []
  const paths = [due, groupBy, computed, sorted, scored]
    .flat()
    .filter((path) => typeof path === "string")
  return { filter, paths }
}

/** Returns a tested field in which any stored document is outdated. */
export type Scan = (definition: Any, tested: Tested) => Effect.Effect<string | undefined, unknown>

const fieldIn = (tested: Tested, seen: Map<string, Difference>) =>
  misread(tested, (name) => seen.get(name))[0]

/** Ends at the first document that differs in a tested field. */
const scanAll = Effect.fnUntraced(function* <E>(definition: Any, tested: Tested, find: Find<E>) {
  const seen = new Map<string, Difference>()
  for (let last = ""; fieldIn(tested, seen) === undefined;) {
    const found = yield* find({ ...suppliedBy(definition)!.outdated, _id: { $gt: last } }, pageMax)
    if (found.length === 0) break
    for (const each of found) note(seen, each.document, yield* currentForm(definition, each))
    last = String(found.at(-1)!.document["_id"])
  }
  return seen
})

/** For one node or client. After a complete scan, it examines only the documents that were written since. */
export const makeScan = <E>(read: Documents<E>["read"], openChanges: OpenChanges<E>): Scan => {
  const scanned = new WeakMap<Any, { seen: Map<string, Difference>; version: LogIndex }>()
  return Effect.fnUntraced(function* (definition, tested) {
    const { collection } = definition
    // The caller has just read with its own consistency.
    const readPage = (filter: Fields, limit: number) =>
      read({ collection, filter }, { consistency: "session", limit })
    const { version } = yield* readPage({ _id: "" }, 1)
    const catchUp = Effect.fnUntraced(function* (seen: Map<string, Difference>, after: LogIndex) {
      const next = openChanges({ collection, filter: suppliedBy(definition)!.outdated }, after, 0)
      for (let reached = after; reached <= version;) {
        const { events } = yield* next(/* wait */ false)
        for (const { after: document, version: rev } of events)
          if (document) note(seen, document, yield* currentForm(definition, { document, rev }))
        reached = events.at(-1)?.version ?? (Infinity as LogIndex)
      }
      return fieldIn(tested, seen) === undefined
    })
    const known = scanned.get(definition)
    const isClean =
      known !== undefined &&
      (yield* Effect.orElseSucceed(catchUp(known.seen, known.version), () => false))
    const find: Find<unknown> = (filter, limit) =>
      Effect.map(readPage(filter, limit), ({ found }) => found)
    const seen = isClean ? known.seen : yield* scanAll(definition, tested, find)
    const field = fieldIn(tested, seen)
    if (field === undefined) scanned.set(definition, { seen, version })
    return field
  })
}

/** The field by which one outdated document makes the result wrong, if it does. */
const findField = (tested: Tested, stored: Fields, current: Fields, isUpgradedFirst: boolean) => {
  const parsed = Filter.parse(tested.filter)
  if (parsed._tag !== "Filter") return undefined
  const [before, after] = [stored, current].map(compile(parsed.node) as (it: Fields) => boolean)
  const isMisjudged = before !== after && (after || !isUpgradedFirst)
  const fields = [
    ...(isMisjudged ? fieldsIn(tested.filter) : []),
    ...(after ? tested.paths.map(fieldOf) : [])
  ]
  return fields.find((field) => !equals(stored[field], current[field]))
}

/** Returns why the stored documents would give `request` a wrong result, if they would. */
export const findIssue = Effect.fnUntraced(function* <E>(
  definition: Any,
  request: object,
  find: Find<E>,
  useChecks: UseChecks | undefined
) {
  const [supplied, tested] = [suppliedBy(definition), testedBy(request)]
  if (supplied === undefined || misread(tested, supplied.differences).length === 0) return undefined
  const { collection, upgrades } = definition
  const cure = `run "distri migrate" or the collection's migrate, or use db in a query or a mutation`
  const issueOf = (field: string) =>
    `documents of "${collection}" get their "${field}" only from an upgrade or a default, so a client would miss or misplace them; ${cure}`
  // A write upgrades its stored matches, and tests them again (DB68).
  const isUpgradedFirst = "_tag" in request && Boolean(upgrades?.length)
  const loose = loosen(tested.filter, supplied.differences)
  const findsOnlyOutdated = Object.keys(supplied.outdated).length > 0
  const seen = new Map<string, Difference>()
  const isHarmless = () => findsOnlyOutdated && fieldIn(tested, seen) === undefined
  for (let [examined, last] = [0, ""]; examined < pageMax;) {
    // A default is the same for all documents, so one example of each suffices.
    const unseen = misread(tested, supplied.differences).filter((field) => !seen.has(field))
    const needsExamples = !upgrades?.length && isHarmless()
    if (needsExamples && unseen.length === 0) return undefined
    const outdated = needsExamples ? { $or: unseen.map(missing) } : supplied.outdated
    // Under `$or`, a `$near` does not replace the order of the ids.
    const found = yield* find(
      { $or: [{ $and: [loose, outdated] }], _id: { $gt: last } },
      pageDefault
    )
    if (found.length === 0) return undefined
    for (const each of found) {
      const current = yield* currentForm(definition, each)
      if (current === each.document) continue
      const field = findField(tested, each.document, current, isUpgradedFirst)
      if (field !== undefined) return issueOf(field)
      note(seen, each.document, current)
    }
    if (upgrades?.length && found.length === pageDefault && isHarmless()) break
    examined += found.length
    last = String(found.at(-1)!.document["_id"])
  }
  const field =
    fieldIn(tested, seen) ??
    (useChecks
      ? yield* useChecks.scan(definition, tested)
      : fieldIn(tested, yield* scanAll(definition, tested, find)))
  return field && issueOf(field)
})

/** `documents`, with that check before each read and each write by filter. */
export const refusingOutdated = <E>(documents: Documents<E>, definition: Any): Documents<E> => {
  if (suppliedBy(definition) === undefined) return documents
  const { collection } = definition
  const check = (request: object, options?: ReadOptions, Refusal = InvalidQuery) => {
    const consistency = pickDefined(options, ["consistency", "maxLag", "timeout"])
    const find: Find<unknown> = (filter, limit) =>
      Effect.map(
        documents.read({ collection, filter }, { ...consistency, limit }),
        (it) => it.found
      )
    // The request itself meets an error of that read, and reports it in its own terms.
    const finding = findIssue(definition, request, find, useChecksOf(documents))
    return Effect.flatMap(
      Effect.orElseSucceed(finding, () => undefined),
      (issue) => (issue === undefined ? Effect.void : new Refusal({ path: "", issue }))
    ) as Effect.Effect<void>
  }
  const { aggregate, count, distinct, execute, live, read, watch } = documents
  return {
    ...documents,
    read: (query, options) => Effect.andThen(check(query, options), read(query, options)),
    count: (name, filter, options) =>
      Effect.andThen(check({ filter }, options), count(name, filter, options)),
    execute: (operation, options) =>
      "filter" in operation
        ? Effect.andThen(check(operation, {}, InvalidCommand as never), execute(operation, options))
        : execute(operation, options),
    watch: (spec) => Stream.unwrap(Effect.as(check(spec), watch(spec))),
    ...(aggregate && {
      aggregate: (query, options) =>
        Effect.andThen(check({ fields: {}, ...query }, options), aggregate(query, options))
    }),
    ...(distinct && {
      distinct: (name, groupBy, filter, options) =>
        Effect.andThen(
          check({ filter, groupBy }, options),
          distinct(name, groupBy, filter, options)
        )
    }),
    ...(live && {
      live: (query, options) =>
        Stream.unwrap(Effect.as(check(query, options), live(query, options)))
    })
  }
}
