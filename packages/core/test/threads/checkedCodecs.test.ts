import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { codecsByMode } from "../../src/rpc/codec/bodies.ts"
import * as Service from "../../src/rpc/Service.ts"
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
  const { ofNode, ofThread } = codecsOf(Schema.Struct({ text: Escaped }))
  const send = Effect.flatMap(ofNode.payload.encode({ text: "&amp;" }), ofThread.payload.decode)
  assert.throws(() => Effect.runSync(send), /the payload schema of Echo changes a value/)
  assert.throws(() => Effect.runSync(ofThread.success.encode({ text: "&" })), /the success schema/)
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
  assert.strictEqual(ofThread.payload, ofNode.payload)
})
