/**
 * The errors of sealing (encrypting) content and of opening (decrypting) a sealed file.
 *
 * None of them contains content, a key or a name, so they are safe to send and to log (IM10).
 */
import * as Schema from "effect/Schema"

/**
 * There is nothing to seal.
 *
 * @category errors
 */
export class PayloadEmpty extends Schema.TaggedError<PayloadEmpty>()("PayloadEmpty", {}) {
  override get message() {
    return "there is nothing to seal: the payload is empty"
  }
}

/**
 * The payload has `need` bytes, and at most `max` fit. Nothing was sealed.
 *
 * @category errors
 */
export class PayloadTooLarge extends Schema.TaggedError<PayloadTooLarge>()("PayloadTooLarge", {
  need: Schema.Number,
  max: Schema.Number
}) {
  override get message() {
    return `the payload has ${this.need} bytes, and at most ${this.max} fit`
  }
}

/**
 * The file contains no envelope, or processing such as recompression has destroyed it.
 *
 * @category errors
 */
export class NotDistri extends Schema.TaggedError<NotDistri>()("NotDistri", {}) {
  override get message() {
    return "this file contains no envelope; was it recompressed by a chat or photo application?"
  }
}

/**
 * The file starts like an envelope, but its header contradicts itself or the file.
 *
 * @category errors
 */
export class HeaderDamaged extends Schema.TaggedError<HeaderDamaged>()("HeaderDamaged", {}) {
  override get message() {
    return "the header of the envelope is damaged; ask for the file again"
  }
}

/**
 * The envelope has a format that this release does not support. `found` names it.
 *
 * @category errors
 */
export class UnsupportedVersion extends Schema.TaggedError<UnsupportedVersion>()(
  "UnsupportedVersion",
  { found: Schema.String }
) {
  override get message() {
    return `the envelope has an unsupported format (${this.found}); use a newer release`
  }
}

/**
 * The key does not decrypt the file. AES-GCM cannot tell a wrong key from an altered file.
 *
 * @category errors
 */
export class WrongKeyOrTampered extends Schema.TaggedError<WrongKeyOrTampered>()(
  "WrongKeyOrTampered",
  {}
) {
  override get message() {
    return "the key does not open this file: it is another file's key, or the file was altered"
  }
}

/**
 * What sealing may fail with.
 *
 * @category schemas
 */
export const SealError = Schema.Union([PayloadEmpty, PayloadTooLarge])

/** @category models */
export type SealError = typeof SealError.Type

/**
 * What reading the header of a file may fail with.
 *
 * @category schemas
 */
export const HeaderError = Schema.Union([NotDistri, HeaderDamaged, UnsupportedVersion])

/** @category models */
export type HeaderError = typeof HeaderError.Type

/**
 * What opening a file may fail with.
 *
 * @category schemas
 */
export const EnvelopeError = Schema.Union([
  NotDistri,
  HeaderDamaged,
  UnsupportedVersion,
  WrongKeyOrTampered
])

/** @category models */
export type EnvelopeError = typeof EnvelopeError.Type
