import { assert, describe, it } from "@effect/vitest"
import { update as mingoUpdate } from "mingo/updater"
import { update } from "../../src/update/Update.ts"
import { date } from "../model/node.ts"

/** The changed fields, or the path of the refusal. */
const run = (fields: object, changes: object, environment: object = {}) => {
  const result: any = update({ _id: "x", ...fields }, changes as never, {
    nowMs: 1000,
    isInsert: false,
    language: 2,
    ...environment
  })
  if (result._tag !== "Updated") return `${result._tag} at ${result.path}`
  const { _id, ...rest } = result.document
  return rest
}

const scores = [
  { n: 2, by: "b" },
  { n: 1, by: "c" },
  { n: 2, by: "a" }
]

describe("update operators", () => {
  it.each<[object, object, unknown]>([
    [{}, { push: { "a.b": [1] } }, { a: { b: [[1]] } }],
    [
      { a: [] },
      {
        push: {
          a: {
            $each: scores,
            $sort: [
              ["n", -1],
              ["by", 1]
            ],
            $slice: 2
          }
        }
      },
      { a: [scores[2], scores[0]] }
    ],
    [{ a: scores }, { push: { a: { $each: [], $sort: { n: 1 }, $slice: 1 } } }, { a: [scores[1]] }],
    [{ a: [1, 1] }, { addToSet: { a: { $each: [1, 2, 2] } } }, { a: [1, 1, 2] }],
    [{ a: [{ x: 1, y: 2 }] }, { addToSet: { a: { y: 2, x: 1 } } }, { a: [{ x: 1, y: 2 }] }],
    [{ a: scores }, { pull: { a: { n: 2 } } }, { a: [scores[1]] }],
    [{ a: [[1], 1, null] }, { pull: { a: [1] } }, { a: [1, null] }],
    [{}, { pull: { "a.b": 1 }, pop: { c: 1 }, rename: { d: "e.f" } }, {}],
    [
      { a: null },
      { min: { a: 1, b: 1 }, max: { c: "x" }, mul: { d: -2 } },
      { a: null, b: 1, c: "x", d: 0 }
    ],
    [{ a: null, b: { c: 1 } }, { rename: { a: "b.c" } }, { b: { c: null } }],
    [{ a: 1 }, { setOnInsert: { a: 2, b: 2 } }, { a: 1 }],
    [{ a: null }, { push: { a: 1 } }, "InvalidDocument at a"],
    [{ a: { b: "x" } }, { pop: { "a.b": 1 } }, "InvalidDocument at a.b"],
    [{ a: "2" }, { mul: { a: 2 } }, "InvalidDocument at a"],
    [{ a: 2 ** 52 + 1 }, { mul: { a: 3 } }, "InvalidDocument at a"],
    [{}, { push: { a: { $slice: 1 } } }, "InvalidCommand at push.a.$each"],
    [{}, { push: { a: { $each: [], $limit: 1 } } }, "InvalidCommand at push.a.$limit"],
    [{}, { push: { a: { $each: [], $sort: { x: 1, y: 1 } } } }, "InvalidCommand at push.a.$sort"],
    [{}, { pull: { a: { $regex: "x" } } }, "InvalidCommand at pull.a.$regex"],
    [{}, { push: { a: 1 }, pull: { a: 2 } }, "InvalidCommand at pull.a"],
    [{}, { rename: { a: "_id" } }, "InvalidCommand at rename._id"],
    [{}, { rename: { a: "a.b" } }, "InvalidCommand at rename.a.b"]
  ])("[WR1] %j with %j", (fields, changes, expected) => {
    assert.deepStrictEqual(run(fields, changes), expected)
  })

  it("[WR1] agree with mingo on arrays and numbers", () => {
    const numbers = [-9, -2, -1, 0, 1, 2, 9]
    const operands = numbers.flatMap((n): Array<[string, object]> => [
      ["min", { n }],
      ["max", { n }],
      ["mul", { n }],
      ["addToSet", { a: n }],
      ["pull", { a: n }],
      ["pull", { a: { $gte: n } }],
      ["pop", { a: n < 0 ? -1 : 1 }],
      ...numbers.map(($slice): [string, object] => [
        "push",
        { a: { $each: [7, 0], $position: n, $slice } }
      ])
    ])
    for (const a of [[], [1], [2, 9, 1, -1]])
      for (const [operator, operand] of operands) {
        const expected = { a: [...a], n: 1.5 }
        mingoUpdate(expected, { [`$${operator}`]: operand } as never)
        assert.deepStrictEqual(
          run({ a, n: 1.5 }, { [operator]: operand }),
          expected,
          JSON.stringify([a, operator, operand])
        )
      }
  })

  it("[WR7] currentDate writes the time of the entry", () => {
    assert.deepStrictEqual(run({}, { currentDate: { a: true, b: 500 } }), {
      a: date(1000),
      b: date(1500)
    })
  })

  it.each([
    [2 ** 53, 1],
    [2 ** 53 - 1, 2],
    [1e15, 0.01],
    [1, 2 ** 60]
  ])("[WR6] %d + %d is refused in language 2 only", (n, by) => {
    assert.strictEqual(run({ n }, { inc: { n: by } }), "InvalidDocument at n")
    assert.deepStrictEqual(run({ n }, { inc: { n: by } }, { language: 1 }), { n: n + by })
  })

  it.each([
    [0.1, 0.2],
    [2 ** 53 - 2, 1],
    [2 ** 60, 2 ** 60],
    [5, 0]
  ])("[WR6] %d + %d is accepted", (n, by) => {
    assert.deepStrictEqual(run({ n }, { inc: { n: by } }), { n: n + by })
  })
})
