/** Untyped parts of a schema are sent as JSON. These tests check that data loss is detected. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import { date } from "@distri/store/value/Compare"
import { runInNewContext } from "node:vm"
import { lossCheckOf, noLossCheck } from "../../src/codec/json/jsonLoss.ts"

const Open = Schema.Struct({ part: Schema.optional(Schema.Unknown), at: Schema.Date })
const check = lossCheckOf(Open)
const at = date(0)

class Point {
  x = 1
}
class Hidden {
  #x = 1
  get x() {
    return this.#x
  }
}

it.effect.each<readonly [name: string, part: unknown]>([
  ["plain values", { list: [1, "a", null, true, { deep: [] }], none: undefined }],
  ["dates and objects with toJSON", [at, new URL("http://localhost"), new Point()]],
  ["objects of no class", [Object.create(null), runInNewContext("({})")]],
  ["an absent one", undefined]
])("JSON keeps %s", ([, part]) => check({ at, part }))

it.effect.each<readonly [part: unknown, path: string, advice: string]>([
  [new Map([[1, 2]]), '["part"]', "a Map; send Object.fromEntries(map)"],
  [{ a: [0, new Set()] }, '["part"]["a"][1]', "a Set; send Array.from(set)"],
  [[undefined], '["part"][0]', "undefined; send null"],
  [Array(1), '["part"][0]', "undefined; send null"],
  [{ a: Number.NaN }, '["part"]["a"]', "NaN; send null or a string"],
  [{ a: 1n }, '["part"]["a"]', "a bigint; send String(value)"],
  [{ a: () => 1 }, '["part"]["a"]', "a function; leave it out"],
  [[Symbol("a")], '["part"][0]', "a symbol; leave it out"],
  [date(Number.NaN), '["part"]', "a date that is not valid"],
  [new Uint8Array(1), '["part"]', "bytes; describe them in the schema"],
  [new Error("oh"), '["part"]', "an Error; send its message"],
  [new Hidden(), '["part"]', "Hidden, an object without fields of its own"],
  [/a/, '["part"]', "RegExp, an object without fields of its own"]
])("JSON would lose %o at %s: %s", ([part, path, advice]) =>
  Effect.gen(function* () {
    const { message } = yield* Effect.flip(check({ at, part }))
    assert.include(message, `JSON would lose ${advice}`)
    assert.include(message, `at ${path}`)
  })
)

it("checks only schemas with an untyped part, including recursive schemas", () => {
  interface Tree {
    readonly children: ReadonlyArray<Tree>
    readonly value?: unknown
  }
  const children = Schema.Array(Schema.suspend((): Schema.Codec<Tree> => Closed))
  const Closed = Schema.Struct({ children })
  const OpenTree = Schema.Struct({
    children: Schema.Array(Schema.suspend((): Schema.Codec<Tree> => OpenTree)),
    value: Schema.Unknown
  }) as Schema.Codec<Tree>
  const ofMap = Schema.Struct({ map: Schema.ReadonlyMap(Schema.String, Schema.Number) })
  for (const schema of [Schema.String, Schema.Void, Closed, ofMap])
    assert.strictEqual(lossCheckOf(schema), noLossCheck)
  const inner = { children: [], value: new Map() }
  const exit = Effect.runSyncExit(lossCheckOf(OpenTree)({ children: [inner], value: 1 }))
  assert.isTrue(Exit.isFailure(exit))
})

it.effect("leaves schema violations to the encoder", () => check({ part: new Map() }))

it.effect("leaves cycles to the encoder, which rejects them", () => {
  const part: Record<string, unknown> = {}
  part["part"] = part
  return check({ at, part })
})
