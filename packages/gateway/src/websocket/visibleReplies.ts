/** Removes the hidden fields (`collections/rules.ts`) from the replies that a page gets from the database. */
import type { Read, UserOperation } from "@distri/store/command/Command"
import type { Found, Written } from "@distri/store/command/Result"
import type { Preview } from "@distri/store/command/Result"
import type { Aggregation } from "@distri/store/query/Aggregation"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import type { Rules } from "../collections/rules.ts"
import { declaredPart, typesAt } from "../storedTypes.ts"

type RulesOf = (collection: string) => Rules

/** The members of a reply that are documents, and those that contain some. */
const documentMembers = ["document", "documents", "before", "after"]
const containerMembers = ["found", "events"]

const inDocuments = (value: unknown, rules: Rules, isDocument = false): Effect.Effect<unknown> => {
  if (Array.isArray(value))
    return Effect.forEach(value, (item) => inDocuments(item, rules, isDocument))
  if (!Predicate.isObject(value)) return Effect.succeed(value)
  return isDocument ? rules.visible(value as Fields) : inMembers({ ...value }, rules)
}

const inMembers = Effect.fnUntraced(function* (copy: Record<string, unknown>, rules: Rules) {
  for (const name of documentMembers)
    if (name in copy) copy[name] = yield* inDocuments(copy[name], rules, true)
  for (const name of containerMembers)
    if (name in copy) copy[name] = yield* inDocuments(copy[name], rules)
  return copy
})

export const ofRead = (
  reply: unknown,
  request: Aggregation & { readonly path?: string },
  rules: Rules
): Effect.Effect<unknown> => {
  const at = (path: unknown, value: Value) =>
    typeof path === "string" ? declaredPart(value, typesAt(rules.types, path)) : value
  if (request.path !== undefined)
    return Effect.succeed({ values: at(request.path, (reply as { values: Value }).values) })
  if (!Predicate.hasProperty(reply, "groups")) return inDocuments(reply, rules)
  const { fields = {}, groupBy } = request
  const groups = (reply.groups as ReadonlyArray<Fields>).map((group) =>
    Record.map(group, (value, name) => {
      if (name !== "_id") return at(Object.values(fields[name] ?? {})[0], value)
      return Array.isArray(groupBy)
        ? (value as ReadonlyArray<Value>).map((part, index) => at(groupBy[index], part))
        : at(groupBy, value)
    })
  )
  return Effect.succeed({ ...reply, groups })
}

export const ofPreview = Effect.fnUntraced(function* (
  reply: Preview,
  read: Read | undefined,
  rulesOf: RulesOf
) {
  return {
    ...reply,
    found: read === undefined ? [] : yield* inDocuments(reply.found, rulesOf(read.collection)),
    written: yield* Effect.forEach(reply.written, (each) =>
      inDocuments(each, rulesOf(each.collection))
    )
  }
})

/**
 * The result of a batch does not say which collection a document is from. So a document keeps only what is
 * visible in each of the collections that it may be from.
 */
export const ofWrite = (written: Written, operation: UserOperation, rulesOf: RulesOf) => {
  if (written.found === undefined) return Effect.succeed(written)
  const returning = (operation._tag === "Batch" ? operation.operations : [operation]).filter(
    (each) => "returning" in each
  )
  const candidates = [...new Set(returning.map(({ collection }) => rulesOf(collection)))]
  const visible = Effect.fnUntraced(function* ({ document, rev }: Found) {
    const fitting = candidates.filter(({ fits }) => candidates.length > 1 && fits(document))
    for (const rules of fitting.length > 0 ? fitting : candidates)
      document = yield* rules.visible(document)
    return { document, rev }
  })
  return Effect.map(Effect.forEach(written.found, visible), (found) => ({ ...written, found }))
}
