import { Client, Envelope } from "distri"
import { Carrier, ImageServices, openImage } from "distri/image"
import { Effect } from "effect"
import { Aead } from "effect/crypto"
import { availableParallelism } from "node:os"

export const services = ImageServices.layer({ concurrency: availableParallelism() })

export const hiding = Effect.fn(function* (photo: Uint8Array, cover: Uint8Array) {
  const client = yield* Client
  // Bytes. The reply of Encrypt is 32 bytes of key, then the picture.
  const reply = yield* client.sendData(photo, "Encrypt")
  const { key, file } = yield* Envelope.split(reply)

  // Seal locally, so that the node never sees the content or the key.
  const sealed = yield* Envelope.seal(photo)
  const picture = yield* client.sendData(Envelope.toBytes(sealed), "Hide")

  // Pass options as one JSON parameter.
  yield* client.sendDataWithParams(photo, "Encrypt", [`{"bits":4}`])

  const options = JSON.stringify({ cover: { bytes: cover.length } })
  yield* client.sendDataWithParams(Buffer.concat([photo, cover]), "Encrypt", [options])
  return [yield* open(file, key), yield* open(picture, sealed.key)]
})

const open = (file: Uint8Array, key: Envelope.ContentKey) =>
  openImage(file, key).pipe(Effect.provide([Carrier.layer(), Aead.layerWebCrypto]))
