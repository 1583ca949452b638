/** The database has a document for each picture, and the storage has its bytes. */
import { Client, CloudNode, type CloudNodeOptions, Collection } from "distri"
import { Gateway } from "distri/gateway"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { randomUUID } from "node:crypto"
import { AddPicture, Api, GetPicture, NoPicture } from "./api.ts"
import { Storage } from "./Storage.ts"

class Pictures extends Collection.make("pictures", {
  document: Schema.Struct({
    _id: Schema.String,
    name: Schema.String,
    type: Schema.String,
    caption: Schema.String
  })
}) {}

const addPicture = AddPicture.toLayer(
  Effect.fn(function* ({ caption = "", picture: { bytes, name, type } }) {
    const id = randomUUID()
    yield* (yield* Storage).write(id, bytes)
    yield* (yield* Client).collection(Pictures).add({ _id: id, name, type, caption })
    return { id }
  }, Effect.orDie)
)

const getPicture = GetPicture.toLayer(
  Effect.fn(function* ({ id }) {
    const found = yield* Effect.orDie((yield* Client).collection(Pictures).get(id))
    if (Option.isNone(found)) return yield* new NoPicture()
    const { name, type } = found.value.document
    return Stream.prepend((yield* Storage).read(id), [{ type, name }])
  }, Stream.unwrap)
)

export const app = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, { collections: [Pictures], ...options }).pipe(
    Layer.provide([addPicture, getPicture])
  )

export const gateway = (options: { readonly listen: string }) =>
  Gateway.layer({ ...options, services: Api })
