/** Finds out from generated documents what an upgrade does with each field. */
import * as Equal from "effect/Equal"
import { memoize } from "effect/Function"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import type { DocumentSchema } from "../schema/Definition.ts"
import { declaredFieldsOf, schemaAt } from "../schema/schemaFields.ts"
import { convert, see, without } from "./conversion.ts"
import * as Differences from "./differences.ts"
import { attempt, samplesOf, withoutUndrawable } from "./samples.ts"
import type { Step } from "../schema/Step.ts"
import { fieldsOf } from "./supplied.ts"

export const trialsOf = memoize((step: Step) =>
  samplesOf(step.from).flatMap((sample) => {
    const result = attempt(() => convert(step, sample))
    return result === undefined ? [] : [{ sample, ...result }]
  })
)

/** The top-level fields that the upgrade removes from every document. */
export const removedFieldsOf = memoize((step: Step): ReadonlyArray<string> => {
  const [removed, kept] = [new Set<string>(), new Set<string>()]
  for (const { document, sample } of trialsOf(step))
    for (const name of Object.keys(sample)) (name in document ? kept : removed).add(name)
  return [...removed].filter((name) => !kept.has(name))
})

/** Whether the upgrade computes another field from the top-level field `name`. */
export const isSource = (step: Step, name: string): boolean => {
  const others = (document: Fields) => without(document, [name])
  return trialsOf(step).some(({ document, sample }, at, all) => {
    const value = all.at(at - 1)!.sample[name]
    const varied = value === undefined ? others(sample) : { ...sample, [name]: value }
    const result = attempt(() => convert(step, varied))
    return result !== undefined && !equals(others(result.document), others(document))
  })
}

/** The names in the source of the function, except those that it reads with a dot. */
const wordsIn = (step: Step) => String(step.convert).match(/(?<![.\w$])[\w$]+/g) ?? []

/**
 * The top-level fields that the upgrade may change: those that it changes in a sample, that it names, or whose schema
 * is another in `current`. Undefined if no sample shows what it does.
 */
export const changedFieldsOf = (step: Step, current: DocumentSchema) => {
  const trials = trialsOf(step)
  if (trials.length === 0 || declaredFieldsOf(current.ast) === undefined) return undefined
  const seen = new Map<string, Differences.Difference>()
  for (const { document, sample } of trials) Differences.note(seen, sample, document)
  const earlier = fieldsOf(step.from.ast)
  const others = fieldsOf(current.ast).filter(
    ({ name, type }) => !earlier.some((each) => each.name === name && Equal.equals(each.type, type))
  )
  return new Set([...seen.keys(), ...wordsIn(step), ...others.map(({ name }) => String(name))])
}

/** All items of a list have the position 0. */
const pathsIn = (value: unknown, prefix = ""): ReadonlyArray<string> => {
  if (Array.isArray(value)) return value.flatMap((item) => pathsIn(item, `${prefix}0.`))
  if (!isObject(value)) return []
  return Object.entries(value).flatMap(([name, field]) => [
    prefix + name,
    ...pathsIn(field, `${prefix}${name}.`)
  ])
}

const parentOf = (path: string) => path.slice(0, path.lastIndexOf(".") + 1)

/** A field that both schemas declare, and that the function neither returns nor names (DB67). */
export const forgottenFieldOf = (step: Step, later: DocumentSchema): string | undefined => {
  const drawable = withoutUndrawable(step.from, later)
  if (drawable !== undefined) return forgottenFieldOf({ ...step, from: drawable[0] }, drawable[1])
  const trials = trialsOf(step)
  const written = new Set(trials.flatMap((trial) => pathsIn(trial.written)))
  const parents = new Set(["", ...[...written].map(parentOf)])
  // The function may return it only for values that no sample has. To read it with a dot returns nothing.
  const words = new Set(["_id", ...wordsIn(step)])
  const isForgotten = (path: string) =>
    !written.has(path) &&
    parents.has(parentOf(path)) &&
    !words.has(path.slice(parentOf(path).length)) &&
    [step.from, later].every((schema) => declares(schema, path))
  const forgotten = [...new Set(trials.flatMap(({ sample }) => pathsIn(sample)))].find(isForgotten)
  return forgotten && trials.some(({ document }) => attempt(() => see(later, document)))
    ? forgotten
    : undefined
}

/** A record has a schema for every name, and declares none. */
const declares = ({ ast }: DocumentSchema, path: string) =>
  schemaAt(ast, path) !== undefined && schemaAt(ast, `${parentOf(path)}\0`) === undefined
