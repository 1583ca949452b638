/** A program that has no `Buffer`. It prints the bytes of the JSON that it is given, and what they decode to. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

Reflect.deleteProperty(globalThis, "Buffer")
const { compact } = await import("@distri/rpc/codec/binary/CompactCodec")
const { decode, encode } = compact(Schema.Struct({ a: Schema.Array(Schema.String) }))!
const bytes = Effect.runSync(encode(JSON.parse(process.argv[2]!)))
process.stdout.write(JSON.stringify({ bytes: [...bytes], read: Effect.runSync(decode(bytes)) }))
