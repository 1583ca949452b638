import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import * as Filter from "../../src/filter/Filter.ts"
import { explain } from "../../src/query/count.ts"
import { checkDefinition, keysOf } from "../../src/state/IndexKeys.ts"
import { fold } from "../../src/text/fold.ts"
import * as Fingerprint from "../../src/value/Fingerprint.ts"
import type { Fields } from "../../src/value/Value.ts"
import * as Model from "../query/model.ts"

const indexOn = (...keys: ReadonlyArray<string>) => ({ name: "text", keys, unique: false })

it.each([
  ["Crème BRÛLÉE", "creme brulee"],
  ["Straße STRAẞE", "strasse strasse"],
  ["Łódź Ærø Œuvre Đặng", "lodz aero oeuvre dang"],
  ["İstanbul Diyarbakır", "istanbul diyarbakir"],
  ["ΟΔΌΣ οδός", "οδοσ οδοσ"],
  ["Ёлка", "елка"],
  ["مُحَمَّد", "محمد"],
  ["ﬁn\u00a0ＡＢ\u00adc", "fin abc"],
  ["한글 하", "한글 하".normalize("NFD")],
  ["कुल 東京 😀 .*%_", "कुल 東京 😀 .*%_"],
  ["𐐀", "𐐨"]
])("[QA7] folds %s, composed or not", (text, folded) => {
  assert.deepStrictEqual([fold(text), fold(text.normalize("NFD"))], [folded, folded])
})

it("[QA8] every code point folds as it did when language 2 was released", () => {
  let sum = 0
  for (let first = 0; first < 0x110000; first += 0x400) {
    const points = new Uint32Array(0x400).map((_, at) => first + at)
    sum = Fingerprint.add(sum, Fingerprint.of(fold(String.fromCodePoint(...points))))
  }
  assert.strictEqual(Fingerprint.toHex(sum), "1fbd9ae071576")
})

it("[QA7] a search agrees with a model, with each kind of index", () => {
  const part = fc.constantFrom("e", "É", "e\u0301", "\u0301", "b", "\u0000", "😀", "B".repeat(15))
  const textOf = (maxLength: number) => fc.string({ unit: part, maxLength })
  const value = fc.oneof(textOf(5), textOf(5), fc.constantFrom(null, 1))
  const values = fc.oneof(
    fc.array(value, { minLength: 12 }),
    fc.array(fc.oneof(value, fc.array(value, { maxLength: 2 })), { minLength: 12 })
  )
  const keys = fc.constantFrom(["a"], ["a.$folded"], ["a.$suffixes"], ["b", "a.$suffixes"])
  fc.assert(
    fc.property(values, keys, fc.array(textOf(2), { minLength: 3 }), (all, keys, operands) => {
      const documents = all.map((a, at) => ({ _id: `${10 + at}`, a, b: 1 }))
      const stored = Model.collectionOf(documents, [indexOn(...keys)])
      for (const operand of operands)
        for (const [operator, method] of operators) {
          const isMatch = (text: unknown) =>
            typeof text === "string" && plain(text)[method](plain(operand))
          assert.deepStrictEqual(
            Model.findAll(stored, { a: { [operator]: operand }, b: 1 }),
            documents.filter(({ a }) => [a].flat().some(isMatch))
          )
        }
    }),
    { numRuns: Model.runs(30), seed: 1 }
  )
})

it.each<[string, Fields]>([
  ["a.$folded", { $startsWith: "ZOE 42" }],
  ["a.$suffixes", { $startsWith: "ZOE 42" }],
  ["a.$suffixes", { $contains: "É 42" }],
  ["a.$suffixes", { $contains: "42 has a long family name" }]
])("[QA7] with an index on %s, %j examines only its match", (key, a) => {
  const documents = Array.from({ length: 50 }, (_, at) => ({
    _id: `${at}`,
    a: `Zoë ${at} has a long family name`
  }))
  const state = Model.stateOf(Model.collectionOf(documents, [indexOn(key)]))
  assert.nestedInclude(Model.finish(explain(state, { collection: "things", filter: { a } })), {
    "explained.scanned": 1,
    "explained.matched": 1
  })
})

it("names the limit that a search, an index or a text exceeds", () => {
  const index = indexOn("a.$suffixes", "b")
  assert.strictEqual(keysOf(index, { _id: "1", a: "é".repeat(1000) })._tag, "Keys")
  for (const [refusal, message] of [
    [keysOf(index, { _id: "1", a: "é".repeat(1001) }), "at most 1000 characters"],
    [keysOf(index, { _id: "1", b: [] }), "cannot combine an array"],
    [checkDefinition({ ...index, unique: true }), "cannot be unique"],
    [checkDefinition(indexOn("a.$suffixes", "b.$suffixes")), "at most one $suffixes"],
    [Filter.parse({ a: { $contains: "x".repeat(251) } }), "at most 250 characters"],
    [Filter.parse({ a: { $startsWith: 1 } }), "must be a string"]
  ] as const)
    assert.include(JSON.stringify(refusal), message)
})

const operators = [
  ["$contains", "includes"],
  ["$startsWith", "startsWith"]
] as const

const plain = (text: string) => text.normalize("NFD").replaceAll(/\p{M}/gu, "").toLowerCase()
