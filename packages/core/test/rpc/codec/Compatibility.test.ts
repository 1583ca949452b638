import { assert, it } from "@effect/vitest"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { compare } from "@distri/rpc/codec/Compatibility"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import * as Service from "@distri/rpc/service/Service"
import * as Shape from "@distri/rpc/codec/Shape"

const { Array: List, Number: Num, String: Text, Struct, TaggedStruct, Tuple, Union } = Schema
const tree = (leaf: Schema.Top) => {
  const Tree: Schema.Top = Struct({ leaf, next: Schema.Option(Schema.suspend(() => Tree)) })
  return Tree
}
const upTo = (length: number) => Text.check(Schema.isMaxLength(length))
const [A, B] = [TaggedStruct("A", { x: Num }), TaggedStruct("B", {})]

it.each<readonly [string, Schema.Top, Schema.Top]>([
  ["all payload: string / number", Text, Num],
  ["all payload: string / Date", Text, Schema.Date],
  ["some payload: number / number (an integer)", Num, Schema.Int],
  ["", upTo(5), upTo(9)],
  [
    "some payload: string (a value with a length of at most 9) / string (a value with a length of at most 5)",
    upTo(9),
    upTo(5)
  ],
  ["some payload[].x: string / number", List(Struct({ x: Text })), List(Struct({ x: Num }))],
  ["all payload[1]: number / nothing", Tuple([Num, Num]), Tuple([Num])],
  ["", Tuple([Num, Num]), List(Num)],
  ["", Struct({ x: Num }), Schema.Record(Text, Num)],
  ["ignored payload.y: number / nothing", Struct({ x: Num, y: Num }), Struct({ x: Num })],
  ['some payload: { _tag: "A" } | { _tag: "B" } / { _tag: "A" }', Union([A, B]), A],
  ["some payload.x: number / string", Union([A, B]), Union([B, TaggedStruct("A", { x: Text })])],
  ["", Text, Schema.Unknown],
  ["some payload: Date / unknown", Schema.Date, Schema.Json],
  ["some payload: string / string (parsed to Date)", Text, Schema.DateFromString],
  [
    "some payload.y: nothing / number",
    Schema.fromJsonString(Struct({ x: Num })),
    Schema.fromJsonString(Struct({ x: Num, y: Num }))
  ],
  [
    "some payload: number / number (checked)",
    Num,
    Union([Num]).check(Schema.makeFilter((x) => x > 0))
  ],
  [
    "some payload[key]: string / string (a value with a length of at most 1)",
    Schema.Record(Text, Num),
    Schema.Record(upTo(1), Num)
  ],
  ["some payload: unknown / number", Schema.Json, Num],
  ["", tree(Num), tree(Schema.NullOr(Num))],
  [
    "all payload.leaf: number / string; some payload.next.leaf: number / string",
    tree(Num),
    tree(Text)
  ],
  ["all the kind: no stream / a stream in", Num, Service.input(Num)]
])("[SC3] finds: %s", (wanted, ...schemas) => {
  const [caller, node] = schemas.map((payload) => Shape.of(Service.make("Any", { payload })))
  const found = compare(caller!, node!).map(
    ({ caller, node, path, severity }) => `${severity} ${path}: ${caller} / ${node}`
  )
  assert.strictEqual(found.join("; "), wanted)
})

it("[SC3] each database service is compatible with its own encoded and decoded shape", () => {
  for (const service of DatabaseServices.requests.values()) {
    const shape = Shape.of(service)
    assert.deepStrictEqual(compare(shape, Option.getOrThrow(Shape.decode(Shape.encode(shape)))), [])
  }
})
