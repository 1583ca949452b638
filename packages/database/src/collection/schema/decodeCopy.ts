/** Decodes a document or a field that its caller keeps. A transformation may change its input, so it gets a copy (FN65). */
import type * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import type { ParseOptions } from "effect/SchemaAST"
import { copy } from "@distri/store/value/Copy"
import { unshared } from "@distri/rpc/codec/values/unshared"

const decoderOf = memoize((schema: Schema.Top) => Schema.decodeUnknownEffect(unshared(schema)))

export const decodeCopy = <S extends Schema.Top>(
  schema: S,
  stored: unknown,
  options?: ParseOptions
): Effect.Effect<S["Type"], Schema.SchemaError> => decoderOf(schema)(copy(stored), options)
