/** Decodes a document that its caller keeps. A transformation may change its input, so it gets a copy (FN65). */
import type * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import { copy } from "@distri/store/value/Copy"
import type { Fields } from "@distri/store/value/Value"
import { unshared } from "../../../rpc/codec/unshared.ts"
import type { DocumentSchema } from "../Collection.ts"

const decoderOf = memoize((schema: DocumentSchema) => Schema.decodeUnknownEffect(unshared(schema)))

export const decodeCopy = <S extends DocumentSchema>(
  schema: S,
  stored: Fields
): Effect.Effect<S["Type"], Schema.SchemaError> => decoderOf(schema)(copy(stored))
