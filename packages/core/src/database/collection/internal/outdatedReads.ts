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
import type { Fields } from "@distri/store/value/Value"
import type { Documents, Found, ReadOptions } from "../../protocol/Documents.ts"
import { pickDefined } from "../../protocol/internal/pickDefined.ts"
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
import type { Any } from "./upgrades/Step.ts"
import { suppliedBy } from "./upgrades/supplied.ts"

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

const warned = new WeakSet<Any>()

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
  find: Find<E>
) {
  const [supplied, tested] = [suppliedBy(definition), testedBy(request)]
  if (supplied === undefined || misread(tested, supplied.differences).length === 0) return undefined
  const { collection, upgrades } = definition
  const cure = `run "distri migrate" or the collection's migrate, or use db in a query or a mutation`
  const issueOf = (field: string) =>
    `documents of "${collection}" get their "${field}" only from an upgrade or a default, so a client would miss or misplace them; ${cure}`
  // A write upgrades its stored matches, and tests them again (DB68).
  const isUpgradedFirst = "_tag" in request && Boolean(upgrades?.length)
  const candidates = [loosen(tested.filter, supplied.differences), supplied.outdated]
  const findsOnlyOutdated = Object.keys(supplied.outdated).length > 0
  const seen = new Map<string, Difference>()
  for (let [examined, last] = [0, ""]; examined < pageMax;) {
    // Under `$or`, a `$near` does not replace the order of the ids.
    const found = yield* find({ $or: [{ $and: candidates }], _id: { $gt: last } }, pageDefault)
    if (found.length === 0) return undefined
    for (const each of found) {
      const current = yield* currentForm(definition, each)
      if (current === each.document) continue
      const field = findField(tested, each.document, current, isUpgradedFirst)
      if (field !== undefined) return issueOf(field)
      note(seen, each.document, current)
    }
    if (findsOnlyOutdated && misread(tested, (name) => seen.get(name)).length === 0)
      return undefined
    examined += found.length
    last = String(found.at(-1)!.document["_id"])
  }
  const [field] = misread(tested, (name) => seen.get(name))
  if (field !== undefined) return issueOf(field)
  if (warned.has(definition)) return undefined
  warned.add(definition)
  return yield* Effect.as(
    Effect.logWarning(
      `a client cannot tell whether "${collection}" has documents of an earlier schema, which its filters would miss; unless it is migrated, ${cure}`
    ),
    undefined
  )
})

/** `documents`, with that check before each read and each write by filter. */
export const refusingOutdated = <E>(documents: Documents<E>, definition: Any): Documents<E> => {
  if (suppliedBy(definition) === undefined) return documents
  const { collection } = definition
  const check = (request: object, options?: ReadOptions, Refusal = InvalidQuery) => {
    const consistency = pickDefined(options, ["consistency", "maxLag", "timeout"])
    const find: Find<never> = (filter, limit) =>
      documents.read({ collection, filter }, { ...consistency, limit }).pipe(
        Effect.map(({ found }) => found),
        // The request itself meets that error, and reports it in its own terms.
        Effect.orElseSucceed(() => [])
      )
    return Effect.flatMap(findIssue(definition, request, find), (issue) =>
      issue === undefined ? Effect.void : new Refusal({ path: "", issue })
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
