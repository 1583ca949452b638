import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { codecsByMode } from "../../src/wire/bodies.ts"
import * as Service from "../../src/service/Service.ts"
import { checkedCodecsOf } from "../../src/threads/checkedCodecs.ts"

const codecsOf = (schema: Schema.Top) => {
  const service = Service.make("Echo", { payload: schema, success: schema })
  return { ofNode: codecsByMode.compact(service), ofThread: checkedCodecsOf(service) }
}

it("[TH14] a value that a second decoding would change is an error", () => {
  const Escaped = Schema.String.pipe(
    Schema.decode(
      SchemaTransformation.transform({
        decode: (text) => text.replace("&", "&amp;"),
        encode: (text) => text
      })
    )
  )
  const { ofThread } = codecsOf(Schema.Struct({ text: Escaped }))
  assert.throws(() => Effect.runSync(ofThread.success.encode({ text: "&" })), /the success schema/)
})

it("[TH14] a result of which a second encoding would drop more is an error", () => {
  const Tail = Schema.String.pipe(
    Schema.decode(
      SchemaTransformation.transform({ decode: (text) => text, encode: (text) => text.slice(1) })
    )
  )
  const { ofThread } = codecsOf(Tail)
  assert.throws(() => Effect.runSync(ofThread.success.encode("ab")), /the success schema/)
})

class Broken extends Schema.TaggedError<Broken>()("Broken", { cause: Schema.Defect() }) {}

it.each<[Schema.Top, unknown]>([
  [Schema.String.pipe(Schema.decode(SchemaTransformation.toLowerCase())), "Tea"],
  [
    Schema.Struct({ size: Schema.FiniteFromString, any: Schema.Unknown }),
    { size: 1.5, any: { b: 1, a: [2] } }
  ],
  [Broken, new Broken({ cause: new RangeError("no", { cause: "why" }) })]
])("[TH14] a schema that converts or normalizes passes (%#)", (schema, value) => {
  const { ofNode, ofThread } = codecsOf(schema)
  assert.deepEqual(
    Effect.runSync(ofThread.success.encode(value)),
    Effect.runSync(ofNode.success.encode(value))
  )
})

it("[TH14] a schema without transformations needs no check", () => {
  const { ofNode, ofThread } = codecsOf(
    Schema.Struct({ bytes: Schema.Uint8Array, sizes: Schema.Array(Schema.Int) })
  )
  assert.strictEqual(ofThread.success, ofNode.success)
})
