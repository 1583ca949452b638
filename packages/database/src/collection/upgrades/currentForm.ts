/** The form in which `migrate` stores a document. */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { equals } from "@distri/store/value/Compare"
import { normalize } from "@distri/store/value/Normal"
import type { Fields } from "@distri/store/value/Value"
import type { Found } from "../../protocol/Documents.ts"
import type { DocumentSchema } from "../schema/Definition.ts"
import { decodeCopy } from "../schema/decodeCopy.ts"
import * as DocumentCodec from "../schema/documentCodec.ts"
import { type Any, chainOf, withMissing } from "../schema/Step.ts"
import { suppliedBy } from "./supplied.ts"

const codecOf = memoize((definition: Any) => DocumentCodec.make(definition))

/** `document` is that of `found` if it needs no change. `issue` says why it keeps a field of an earlier schema. */
export const migrated = Effect.fnUntraced(function* (
  definition: Any,
  found: Found,
  hasDefaults = true
) {
  const upgraded = yield* codecOf(definition).upgrade(found)
  const filled = hasDefaults ? yield* withDefaults(definition.document, upgraded) : upgraded
  const retired = yield* Effect.result(chainOf(definition).retire(definition, filled))
  return Result.isSuccess(retired)
    ? { document: retired.success, issue: undefined }
    : { document: filled, issue: retired.failure }
})

/** The document as reads show it. One that fits no schema, or at which the schema throws, stays as it is. */
export const currentForm = (definition: Any, found: Found): Effect.Effect<Fields> =>
  Effect.matchCause(migrated(definition, found, suppliedBy(definition)?.hasDefaults), {
    onSuccess: ({ document }) => document,
    onFailure: () => found.document
  })

/** Adds what reads show and the document does not store: the defaults for decoding. */
export const withDefaults = Effect.fnUntraced(function* (schema: DocumentSchema, stored: Fields) {
  const show = (document: Fields) =>
    decodeCopy(schema, document).pipe(
      Effect.flatMap((value) => Schema.encodeUnknownEffect(schema)(value)),
      Effect.match({ onFailure: () => undefined, onSuccess: (shown) => normalize(shown as Fields) })
    )
  const shown = yield* show(stored)
  const filled = withMissing(stored, shown)
  // A schema that reorders a list would give one item the fields of another.
  return filled === stored || equals(yield* show(filled), shown) ? filled : stored
})
