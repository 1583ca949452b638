import { Client, Envelope } from "distri"
import { App } from "distri/app"
import { Carrier, Encrypt, ImageServices, openImage } from "distri/image"
import { Effect } from "effect"
import { Aead } from "effect/crypto"
import { availableParallelism } from "node:os"

export const app = App.make({
  name: "pictures",
  api: ImageServices,
  handlers: [ImageServices.layer({ concurrency: availableParallelism() })]
})

export const encrypt = Effect.fn(function* (photo: Uint8Array) {
  const client = yield* Client
  const { file, key } = yield* client.call(Encrypt, { data: photo })
  return { key, file }
})

export const hide = Effect.fn(function* (photo: Uint8Array) {
  const client = yield* Client
  const sealed = yield* Envelope.seal(photo)
  const file = yield* client.sendData(Envelope.toBytes(sealed), "Hide")
  return { key: sealed.key, file }
})

export const open = (file: Uint8Array, key: Envelope.ContentKey) =>
  openImage(file, key).pipe(Effect.provide([Carrier.layer(), Aead.layerWebCrypto]))
