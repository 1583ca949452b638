/**
 * The two services that hide encrypted content in a picture (the "cover") and return it as a PNG: `Encrypt`
 * and `Hide`.
 *
 * `Encrypt` is more convenient: the node sees the content and the key, but neither stores nor logs them.
 * `Hide` is safer: the caller encrypts, and the node sees only ciphertext.
 */
import { warn } from "@distri/rpc/base/Options"
import * as Envelope from "@distri/core/peer/Envelope"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import * as Service from "@distri/rpc/service/Service"
import * as Aead from "effect/crypto/Aead"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { Carrier, type CarrierOptions } from "./Carrier.ts"
import { HideOptions } from "./HideOptions.ts"
import { type CoverError, ImageError } from "./ImageError.ts"
import { findInHideOptions } from "./options.ts"
import * as Sliced from "./sliced.ts"

/**
 * The default content limit of `Encrypt` and `Hide`: 4 MiB. By default, each colour byte holds 2 bits of
 * content, so the PNG then has 16 MiB of pixels, which fit in a reply only after compression. With `bits: 4`
 * the limit doubles, and with `bits: 1` it halves. With `carrier: "none"` there is no PNG, and only the reply
 * size limits the content.
 *
 * @category constants
 */
export const contentMaxBytes = 4 * 1024 * 1024

/** The largest file that fits in a reply of 16 MiB, with room for the key and the framing. */
const fileMaxBytes = 16 * 1024 * 1024 - 4096

/**
 * The options as a string parameter of `Client.sendData`. Most covers exceed the size limit of such a
 * parameter, so `cover.bytes` may be the length of a cover appended to the data.
 */
const OptionsParameter = Schema.Struct({
  ...HideOptions.fields,
  cover: Schema.optionalKey(
    Schema.Struct({
      ...HideOptions.fields.cover.schema.fields,
      bytes: Schema.optionalKey(Schema.Union([Schema.Uint8Array, Schema.Natural]))
    })
  )
})

const decodeOptions = Schema.decodeUnknownEffect(Schema.toCodecJson(OptionsParameter))

/** Decodes a `sendData` request. Its optional parameter holds the options as JSON. */
const decodeRequest = Effect.fnUntraced(function* (
  data: Uint8Array,
  [parameter]: ReadonlyArray<string>
): Effect.fn.Return<{ readonly data: Uint8Array; readonly options: HideOptions }, string> {
  if (parameter === undefined) return { data, options: {} }
  const json = yield* Effect.mapError(
    JsonCodec.jsonOf(parameter),
    (issue) => `the options: ${issue}`
  )
  const issue = findInHideOptions(json)
  if (issue !== undefined) return yield* Effect.fail(issue)
  const options = yield* Effect.mapError(decodeOptions(json), ({ message }) => message)
  const coverLength = options.cover?.bytes
  if (typeof coverLength !== "number") return { data, options: options as HideOptions }
  const coverOffset = data.length - coverLength
  if (coverOffset < 0)
    return yield* Effect.fail(
      `cover.bytes is ${coverLength}, and the data has ${data.length} bytes; send the content and then the cover as the data`
    )
  const cover = { ...options.cover, bytes: data.subarray(coverOffset) }
  return { data: data.subarray(0, coverOffset), options: { ...options, cover } }
})

/**
 * Encrypts content and hides it in a PNG, the `file` of the reply. **The node sees the content and the key**;
 * use `Hide` to avoid that.
 *
 * With `sendData`: the data is any non-empty content; the reply is the key (32 bytes)
 * and then the file, which `Envelope.split` takes apart. An optional parameter holds the options
 * as JSON: `{"bits":4}`. With `{"cover":{"bytes":90000}}` the last 90,000 bytes of the data are the cover.
 *
 * @category services
 */
export class Encrypt extends Service.make("Encrypt", {
  payload: Schema.Struct({ data: Schema.Uint8Array, options: Schema.optionalKey(HideOptions) }),
  success: Schema.Struct({
    file: Schema.Uint8Array,
    key: Envelope.ContentKey,
    sealId: Schema.Uint8Array
  }),
  error: ImageError,
  repeat: "pure",
  concurrency: "cores",
  bytes: {
    decode: decodeRequest,
    // `Envelope.join`, in slices.
    encode: ({ file, key }) =>
      Effect.suspend(() => Sliced.run(Sliced.concat(Redacted.value(key), file)))
  }
}) {}

/**
 * Hides an envelope that the caller has encrypted, the `file` of the request, in a PNG. The node sees no
 * content and no key.
 *
 * With `sendData`: the data is what `Envelope.toBytes` gives; the reply is the PNG. An optional
 * parameter holds the options as JSON.
 *
 * @category services
 */
export class Hide extends Service.make("Hide", {
  payload: Schema.Struct({ file: Schema.Uint8Array, options: Schema.optionalKey(HideOptions) }),
  success: Schema.Uint8Array,
  error: ImageError,
  repeat: "pure",
  concurrency: "cores",
  bytes: {
    decode: (bytes, params) =>
      Effect.map(decodeRequest(bytes, params), ({ data, options }) => ({ file: data, options }))
  }
}) {}

/**
 * `Encrypt` and `Hide` for a node: `ImageServices.layer({ concurrency: cores })` serves both.
 *
 * @category services
 */
export class ImageServices extends RpcGroup.make(Encrypt, Hide) {
  /** Provides the handlers and their dependencies. Fails if `options.cover` is not a valid cover. */
  static readonly layer = (
    options: Omit<CarrierOptions, "fileMax"> = {}
  ): Layer.Layer<Layer.Success<typeof handlers>, CoverError> =>
    handlers.pipe(
      Layer.provide(Layer.suspend(() => carrierLayer(options))),
      Layer.provide(Aead.layerWebCrypto),
      Layer.provide(SecureRandom.layerWebCrypto)
    )
}

const carrierLayer = (options: CarrierOptions) => {
  if (options.fileMax !== undefined)
    warn(`ImageServices.layer ignores fileMax; its files have at most ${fileMaxBytes} bytes`)
  return Carrier.layer({ ...options, fileMax: fileMaxBytes })
}

const handlers = ImageServices.toLayer(
  Effect.gen(function* () {
    const carrier = yield* Carrier
    // Encrypting copies the content twice. Concurrent calls would copy in one tick and block the event loop.
    const encryptionLock = yield* Semaphore.make(1)
    const crypto = yield* Effect.context<Aead.Aead | SecureRandom.SecureRandom>()
    return {
      Encrypt: Effect.fnUntraced(function* ({ data, options }) {
        yield* checkContentSize(data.length, options)
        const { key, ...sealed } = yield* encryptionLock.withPermit(
          // Keeps a large first copy out of the turn that has read the request, or ended the previous call.
          Effect.andThen(
            data.length > Sliced.sliceBytes ? Effect.yieldNow : Effect.void,
            Effect.provideContext(Envelope.seal(data), crypto)
          )
        )
        const file = yield* carrier.hide(sealed, options)
        return { file, key, sealId: sealed.sealId }
      }),
      Hide: Effect.fnUntraced(function* ({ file, options }) {
        yield* checkContentSize(file.length - sealedOverheadBytes, options)
        return yield* carrier.hide(yield* Envelope.fromBytes(file), options)
      })
    }
  })
)

/** What an envelope adds to its content: header, nonce and tag. */
const sealedOverheadBytes = 60
/** The bits of content per colour byte to which `contentMaxBytes` applies. */
const defaultBits = 2

const checkContentSize = (
  contentBytes: number,
  { bits = defaultBits, carrier }: HideOptions = {}
) => {
  const max =
    carrier === "none" ? fileMaxBytes - sealedOverheadBytes : (contentMaxBytes * bits) / defaultBits
  return contentBytes <= max
    ? Effect.void
    : Effect.fail(new Envelope.PayloadTooLarge({ need: contentBytes, max }))
}
