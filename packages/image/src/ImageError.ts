/**
 * The errors of hiding data in pictures and extracting it. A cover is the input picture in which data is to
 * be hidden.
 *
 * These errors are sent to clients, so they contain no paths and no library messages (IM10). `ImageError`
 * also includes the format errors of `@distri/core/peer/Envelope`.
 */
import {
  HeaderDamaged,
  NotDistri,
  PayloadEmpty,
  PayloadTooLarge,
  UnsupportedVersion
} from "@distri/core/peer/Envelope"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Schema from "effect/Schema"

/**
 * The cover's format is not allowed. The cover was not decoded.
 *
 * @category errors
 */
export class UnsupportedCover extends Schema.TaggedError<UnsupportedCover>()("UnsupportedCover", {
  found: Schema.String,
  allowed: Schema.Array(Schema.String)
}) {
  override get message() {
    return `a cover must be one of ${this.allowed.join(", ")}; this one is ${this.found}. Save the picture in one of those formats`
  }
}

/**
 * The cover's file size or pixel count exceeds the limit.
 *
 * @category errors
 */
export class CoverTooLarge extends Schema.TaggedError<CoverTooLarge>()("CoverTooLarge", {
  found: Schema.Number,
  max: Schema.Number,
  unit: Schema.Literals(["bytes", "pixels"])
}) {
  override get message() {
    return `the cover has ${this.found} ${this.unit}, and at most ${this.max} are allowed; send a smaller one, or, if cover.size is "keep", set it to "fit"`
  }
}

/**
 * The cover is truncated or does not decode.
 *
 * @category errors
 */
export class CoverDamaged extends Schema.TaggedError<CoverDamaged>()("CoverDamaged", {}) {
  override get message() {
    return "the cover is truncated or damaged"
  }
}

/**
 * The picture from which data is to be extracted is truncated or does not decode.
 *
 * @category errors
 */
export class ImageDamaged extends Schema.TaggedError<ImageDamaged>()("ImageDamaged", {}) {
  override get message() {
    return "the picture is truncated or damaged; ask for the file again"
  }
}

/**
 * The decoder or encoder timed out and was stopped.
 *
 * @category errors
 */
export class ImageTimedOut extends Schema.TaggedError<ImageTimedOut>()("ImageTimedOut", {
  seconds: Schema.Number
}) {
  override get message() {
    return `the picture took longer than ${this.seconds} s`
  }
}

/**
 * The job (one call of `Carrier.hide` or `Carrier.find`) needs more memory than the budget of all jobs
 * together, and did not start. Retrying does not help; use a smaller cover or payload.
 *
 * @category errors
 */
export class JobTooLarge extends Schema.TaggedError<JobTooLarge>()("JobTooLarge", {
  needBytes: Schema.Number,
  maxBytes: Schema.Number
}) {
  override get message() {
    return `the job needs ${this.needBytes} bytes of memory, and at most ${this.maxBytes} are allowed`
  }
}

/**
 * What reading a cover may fail with.
 *
 * @category schemas
 */
export const CoverError = Schema.Union([
  UnsupportedCover,
  CoverTooLarge,
  CoverDamaged,
  ImageTimedOut
])

/** @category models */
export type CoverError = typeof CoverError.Type

/**
 * Everything that `Carrier.hide` and `Carrier.find` may fail with.
 *
 * @category schemas
 */
export const ImageError = Schema.Union([
  PayloadEmpty,
  PayloadTooLarge,
  UnsupportedCover,
  CoverTooLarge,
  CoverDamaged,
  NotDistri,
  HeaderDamaged,
  UnsupportedVersion,
  ImageDamaged,
  ImageTimedOut,
  JobTooLarge,
  Overloaded
])

/** @category models */
export type ImageError = typeof ImageError.Type
