/**
 * The options of `Carrier.hide`: how to embed encrypted content (the "body"), and in which picture (the
 * "cover"). All have defaults.
 */
import * as Schema from "effect/Schema"

/**
 * - `carrier`: `lsb`, a PNG with the body in its low bits (default); `none`, the encrypted bytes without a
 *   picture, a quarter of the default PNG's size.
 * - `bits`: how many low bits of each colour byte hold the body. Default 2. With 1, the PNG is twice as
 *   large. With 4, it is half as large, and noise is visible in smooth areas.
 * - `cover.bytes`: a JPEG, PNG, WebP, TIFF or AVIF file, at most 16 MiB and 24 megapixels. Default:
 *   the cover of `Carrier.layer`. A cover's metadata is dropped; its orientation is applied.
 * - `cover.size`: `crop` takes as many pixels as the body needs from the cover's centre (default, fastest);
 *   `fit` scales the whole cover to that many pixels; `keep` keeps the cover's size. A cover that is too
 *   small for the body is enlarged.
 * - `compression`: `store` does not compress; `small` gives files 30 % smaller and
 *   takes ten times as long. Default: `store`, or `small` if the PNG would exceed `CarrierOptions.fileMax`.
 *
 * @category schemas
 */
export const HideOptions = Schema.Struct({
  carrier: Schema.optionalKey(Schema.Literals(["lsb", "none"])),
  bits: Schema.optionalKey(Schema.Literals([1, 2, 4])),
  cover: Schema.optionalKey(
    Schema.Struct({
      bytes: Schema.optionalKey(Schema.Uint8Array),
      size: Schema.optionalKey(Schema.Literals(["crop", "fit", "keep"]))
    })
  ),
  compression: Schema.optionalKey(Schema.Literals(["store", "small"]))
})

/** @category models */
export type HideOptions = typeof HideOptions.Type
