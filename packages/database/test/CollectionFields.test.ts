/** Tests how a schema's fields are found and turned into an update. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { toFieldUpdate, declaredFieldsOf, schemaAt } from "../src/collection/schema/schemaFields.ts"
import type { Fields } from "@distri/store/value/Value"

interface Tree {
  readonly value: number
  readonly nodes: ReadonlyArray<Tree>
}
const Tree = Schema.Struct({
  value: Schema.Number,
  nodes: Schema.Array(Schema.suspend((): Schema.Codec<Tree> => Tree))
})

class Named extends Schema.Class<Named>("Named")({ count: Schema.FiniteFromString }) {}

const document = Schema.Struct({
  _id: Schema.String,
  age: Schema.Int,
  tree: Tree,
  named: Schema.optional(Named),
  either: Schema.Union([
    Schema.Struct({ a: Schema.String, both: Schema.String }),
    Schema.Struct({ b: Schema.String, both: Schema.Number })
  ]),
  pair: Schema.Tuple([Schema.String, Schema.Number]),
  counts: Schema.Record(Schema.String, Schema.Number),
  long: Schema.String
}).pipe(Schema.encodeKeys({ long: "l" }))

it.effect.each([
  ["age", 1, "1"],
  ["tree.value", 1, "1"],
  ["tree.nodes.7.nodes.0.value", 1, "1"],
  ["tree.nodes", [{ value: 1, nodes: [] }], [{ value: 1 }]],
  ["named", { count: "1" }, { count: 1 }],
  ["named.count", "1", 1],
  ["either.a", "x", 1],
  ["either.both", 1, true],
  ["either.both", "x", null],
  ["pair.0", "x", 1],
  ["pair.1", 1, "x"],
  ["counts.any", 1, "x"],
  ["l", "x", 1]
] as const)("the schema at %s accepts only valid values", ([path, fits, not]) =>
  Effect.gen(function* () {
    const field = schemaAt(document.ast, path)!
    yield* Schema.decodeUnknownEffect(field)(fits)
    yield* Effect.flip(Schema.decodeUnknownEffect(field)(not))
  })
)

it("schemaAt returns undefined for an unknown path", () => {
  for (const path of ["no", "age.no", "pair.2", "long", "tree.nodes.0.no", "either.c"])
    assert.isUndefined(schemaAt(document.ast, path), path)
})

const Nested = Schema.Struct({
  _id: Schema.String,
  inner: Schema.optional(Schema.Struct({ a: Schema.Number, b: Schema.optionalKey(Schema.Number) })),
  loose: Schema.Struct({ c: Schema.optionalKey(Schema.Number) }),
  maybe: Schema.NullOr(Schema.Struct({ d: Schema.Number })),
  constructor: Schema.optionalKey(Schema.String)
})

it.each<[Fields, Fields, ReadonlyArray<string>]>([
  // Inside an object, only declared fields change.
  [
    { inner: { a: 1 }, loose: { c: 2 }, maybe: null },
    { "inner.a": 1, "loose.c": 2, maybe: null },
    ["inner.b", "constructor"]
  ],
  // An object with no field to set would not be created otherwise.
  [{ loose: {}, maybe: { d: 1 } }, { loose: {}, maybe: { d: 1 } }, ["inner", "constructor"]],
  [
    { inner: { a: 1, b: 2 }, loose: {}, maybe: null, constructor: "x" } as Fields,
    { "inner.a": 1, "inner.b": 2, loose: {}, maybe: null, constructor: "x" } as Fields,
    []
  ]
])("replacing with %j lists the paths to set and unset", (fields, set, unset) => {
  const names = declaredFieldsOf(Nested.ast)!
  assert.deepInclude(toFieldUpdate(names, { _id: "a", ...fields }), { set, unset })
})

it("an emptied object is set as a whole, unless it has undeclared stored fields", () => {
  const names = declaredFieldsOf(Nested.ast)!
  const fields = { loose: {}, maybe: null }
  const gone = ["inner", "constructor"]
  for (const stored of [undefined, {}, { loose: "text" }, { loose: { c: 1 } }]) {
    const found = toFieldUpdate(names, fields, { stored })
    assert.deepStrictEqual(found, {
      set: fields,
      unset: gone,
      mergedPaths: [],
      hasEmptiedObject: true
    })
  }
  assert.deepStrictEqual(toFieldUpdate(names, fields, { stored: { loose: { later: 1 } } }), {
    set: { maybe: null },
    unset: ["inner", "loose.c", "constructor"],
    mergedPaths: ["loose"],
    hasEmptiedObject: false
  })
})

it("an object that is replaced as a whole is set at its own path", () => {
  const fields = { inner: { a: 1 }, loose: { c: 2 }, maybe: null }
  assert.deepStrictEqual(
    toFieldUpdate(declaredFieldsOf(Nested.ast)!, fields, { replacedPaths: ["inner"] }),
    {
      set: { inner: { a: 1 }, "loose.c": 2, maybe: null },
      unset: ["constructor"],
      mergedPaths: ["loose"],
      hasEmptiedObject: false
    }
  )
})

it("a schema that allows any field has no undeclared fields to keep", () => {
  const rest = [Schema.Record(Schema.String, Schema.Number)] as const
  assert.isUndefined(
    declaredFieldsOf(Schema.StructWithRest(Schema.Struct({ a: Schema.Number }), rest).ast)
  )
})

it("field names with a dot are not treated as paths", () => {
  assert.isUndefined(
    declaredFieldsOf(Schema.Struct({ _id: Schema.String, "a.b": Schema.String }).ast)
  )
})

it("a union declares the fields of all its members", () => {
  const union = Schema.Union([
    Schema.Struct({
      a: Schema.Number,
      both: Schema.Struct({ x: Schema.Number, z: Schema.Number })
    }),
    Schema.Struct({ b: Schema.Number, both: Schema.Struct({ z: Schema.Number }) })
  ])
  assert.deepInclude(toFieldUpdate(declaredFieldsOf(union.ast)!, { a: 1, both: { x: 1, z: 2 } }), {
    set: { a: 1, both: { x: 1, z: 2 } },
    unset: ["b"]
  })
})
