/** Extracts and decrypts the content hidden in a file. Runs in the caller's program, never on a node. */
import * as Envelope from "@distri/core/peer/Envelope"
import type { Aead } from "effect/crypto/Aead"
import * as Effect from "effect/Effect"
import { Carrier } from "./Carrier.ts"
import type { ImageError } from "./ImageError.ts"

/**
 * Returns the original content of a `file` that `Carrier.hide` made: a PNG, or a bare envelope.
 *
 * A picture that was recompressed or resized fails with `NotDistri`. If the key belongs to another file, or
 * the encrypted bytes were altered, it fails with `WrongKeyOrTampered`.
 *
 * @category functions
 */
export const openImage: (
  file: Uint8Array,
  key: Envelope.ContentKey
) => Effect.Effect<Uint8Array, ImageError | Envelope.EnvelopeError, Carrier | Aead> =
  Effect.fnUntraced(function* (file, key) {
    const carrier = yield* Carrier
    return yield* Envelope.unseal(yield* carrier.find(file), key)
  })
