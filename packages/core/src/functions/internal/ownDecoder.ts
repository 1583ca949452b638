/** Decodes a document of the replica into a value that shares nothing with it, so a handler may change it (FN20). */
import * as Effect from "effect/Effect"
import { date } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Any, DocumentSchema } from "../../database/collection/Collection.ts"
import type { DocumentDecodeError } from "../../database/collection/CollectionError.ts"
import type { DocumentCodec } from "../../database/collection/internal/documentCodec.ts"
import type { Found } from "../../database/protocol/Documents.ts"
import { plainCopier } from "../../rpc/codec/plainCopier.ts"
import { forSchema } from "./forSchema.ts"

type Decoded = DocumentSchema["Type"]

export type Decode = (shared: Found) => Effect.Effect<Decoded, DocumentDecodeError>

export const ownDecoder = (definition: Any, codec: DocumentCodec<Decoded>): Decode => {
  const copyPlain = plainCopier(definition.document.ast, (stored) => date(stored.getTime()))
  return ({ document, rev }) => {
    const plain = copyPlain(document) as Decoded | undefined
    return plain === undefined
      ? Effect.mapEager(
          forSchema(codec.decode({ document: copy(document), rev })),
          (own) => own.document
        )
      : Effect.succeed(plain)
  }
}
