/** Tests the limits of `$in` and `$nin` in each language. */
import { assert, it } from "@effect/vitest"
import { needsLongLists, parseIn } from "../../src/filter/Filter.ts"

const list = (length: number, value: unknown = 0) => Array.from({ length }, () => value)
const uuid = "123e4567-e89b-12d3-a456-426614174000"
const bytes = "a filter has at most 16384 bytes"
const values = "a list has at most 1000 values"
const cyclic: Record<string, unknown> = {}
cyclic["$or"] = [cyclic, cyclic]

/** A filter, and the start of its issue before language 3 and from then on. */
const cases: ReadonlyArray<
  [string, unknown, before: string | undefined, after: string | undefined]
> = [
  ["1,000 values", { a: { $in: list(1000) } }, undefined, undefined],
  ["1,001 values", { a: { $in: list(1001) } }, values, undefined],
  ["1,001 values inside", { $or: [{ a: { $not: { $nin: list(1001) } } }] }, values, undefined],
  ["500 UUIDs", { a: { $in: list(500, uuid) } }, bytes, undefined],
  ["10,000 UUIDs", { a: { $in: list(10_000, uuid) }, b: 1 }, bytes, undefined],
  ["10,001 values", { a: { $in: list(10_001) } }, bytes, "a list has at most 10000 values"],
  ["1,001 values of $all", { a: { $all: list(1001), $in: [] } }, values, values],
  ["600 kB", { a: { $in: list(6000, "x".repeat(100)) } }, bytes, "a filter has at most 524288"],
  [
    "three long lists",
    { $or: list(3, { a: { $in: list(7000) } }) },
    bytes,
    "the $in and $nin lists"
  ],
  ["a long text", { a: { $in: [1] }, b: "x".repeat(20_000) }, bytes, `${bytes}, apart from`],
  ["a long list and a typo", { a: { $in: list(1001), $lq: 1 } }, values, "it is not an operator"],
  ["a cycle", cyclic, "more than 100 levels", "more than 100 levels"],
  ["null", null, "a filter is an object", "a filter is an object"]
]

it.each(cases)("[ST9] [QA15] the lists of a filter: %s", (_, filter, before, after) => {
  const issueIn = (language: number | undefined) => {
    const parsed = parseIn(language, filter)
    return parsed._tag === "Filter" ? undefined : parsed.issue
  }
  assert.deepStrictEqual([issueIn(1), issueIn(2)], [before, before])
  for (const language of [3, undefined])
    assert.strictEqual(issueIn(language)?.slice(0, after?.length), after)
  assert.strictEqual(needsLongLists(filter), before !== undefined && after === undefined)
})
