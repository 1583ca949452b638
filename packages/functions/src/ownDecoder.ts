/** Decodes a document of the replica into a value that shares nothing with it, so a handler may change it (FN20). */
import * as Effect from "effect/Effect"
import { date } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Any, DocumentSchema } from "@distri/database/collection/schema/Definition"
import type { DocumentDecodeError } from "@distri/database/collection/schema/CollectionError"
import type { DocumentCodec } from "@distri/database/collection/schema/documentCodec"
import type { Found } from "@distri/database/protocol/Documents"
import { plainCopier } from "@distri/rpc/codec/values/plainCopier"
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
