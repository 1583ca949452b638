/**
 * Rewrites a filter as a list of conditions that must all hold, so that its spellings get one plan.
 *
 * Only planners use the result. An upsert takes its new document from the filter as it was written, so the
 * syntax tree itself must stay as it is.
 */
import type { Value } from "../value/Value.ts"
import type { Expression, Field, Test } from "./Expression.ts"

/** A document matches `node` if, and only if, it matches all of these. @category getters */
export const conjuncts = (node: Expression): ReadonlyArray<Expression> => {
  switch (node._tag) {
    case "Field":
      return ofField(node)
    case "And":
      return node.nodes.flatMap(conjuncts)
    case "Or":
      return ofAlternatives(node, node.nodes.map(conjuncts))
    case "Nor":
    case "Search":
    case "Near":
      return [node]
  }
}

/** The values of which the field must have one, if that is all that `test` says. @category getters */
export const valuesOf = (test: Test): ReadonlyArray<Value> | undefined => {
  if (test._tag === "Eq") return [test.value]
  return test._tag === "In" || (test._tag === "All" && test.values.length === 1)
    ? test.values
    : undefined
}

const ofField = (field: Field): ReadonlyArray<Expression> => {
  const { test } = field
  if (test._tag !== "Not" || test.tests.length > 1) return [field]
  const negated = test.tests[0]!
  if (negated._tag === "Not")
    return negated.tests.flatMap((each) => ofField({ ...field, test: each }))
  // `$nin: []` excludes nothing.
  return negated._tag === "In" && negated.values.length === 0 ? [] : [field]
}

/** A path that every branch compares with values gives an `$in` of them all. */
const ofAlternatives = (
  node: Expression,
  branches: ReadonlyArray<ReadonlyArray<Expression>>
): ReadonlyArray<Expression> => {
  if (branches.length === 1) return branches[0]!
  if (branches.some((branch) => branch.length === 0)) return []
  const paths = new Map(branches[0]!.filter(isEquality).map(({ path }) => [path.text, path]))
  const lists = [...paths.values()].flatMap((path): ReadonlyArray<Field> => {
    const fields = branches.map((branch) =>
      branch.filter(isEquality).find((each) => each.path.text === path.text)
    )
    if (fields.includes(undefined)) return []
    const values = fields.flatMap((field) => valuesOf(field!.test)!)
    return [{ _tag: "Field", path, test: { _tag: "In", values } }]
  })
  const saysAll = lists.length === 1 && branches.every((branch) => branch.length === 1)
  return saysAll ? lists : [...lists, node]
}

const isEquality = (node: Expression): node is Field =>
  node._tag === "Field" && valuesOf(node.test) !== undefined
