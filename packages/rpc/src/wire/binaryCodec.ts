/** Encodes by schema those parts of a frame that `headBytes.ts` does not write by hand. */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import { measurerOf } from "../codec/binary/binaryScan.ts"
import { excessError } from "../codec/binary/CompactCodec.ts"
import { throwMalformed } from "./headBytes.ts"

/** A `SchemaBinary` codec for `schema`. On invalid input, `encode` throws and `decode` returns a failure. */
export const binaryCodec = <S extends Schema.Codec<unknown, unknown>>(schema: S) => {
  const binary = SchemaBinary.toCodec(schema) as unknown as Schema.Codec<S["Type"], Uint8Array>
  const decode = Schema.decodeUnknownResult(binary)
  const measure = measurerOf(schema.ast)
  return {
    encode: Schema.encodeSync(binary),
    decode: (bytes: Uint8Array): ReturnType<typeof decode> => {
      const measured = measure(bytes)
      return typeof measured === "number" ? decode(bytes) : Result.fail(excessError(measured))
    }
  }
}

export const getOrThrowMalformed = <A>(
  decoded: Result.Result<A, { readonly message: string }>
): A => (Result.isSuccess(decoded) ? decoded.success : throwMalformed(decoded.failure.message))
