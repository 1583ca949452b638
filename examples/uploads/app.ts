/** The database has a document for each picture, and the storage has its bytes. */
import { CloudNode, type CloudNodeOptions, Collection, db, StoredFile } from "distri"
import { Gateway } from "distri/gateway"
import { Effect, Layer, Schema } from "effect"
import { AddPicture, Api, DeletePicture, GetPicture, NoPicture, SendFile } from "./api.ts"

class Pictures extends Collection.make("pictures", {
  document: Schema.Struct({ _id: Schema.String, file: StoredFile }),
  open: true
}) {}

const handlers = Layer.mergeAll(
  SendFile.toLayer(function* ({ file }) {
    if (!file.type.startsWith("image/")) return yield* new NoPicture()
    return true
  }),
  AddPicture.toLayer(({ file }) => Effect.map(db(Pictures).add({ file }), (id) => ({ id }))),
  GetPicture.toLayer(({ id }) => Effect.map(db(Pictures).getOrFail(id), ({ file }) => file)),
  DeletePicture.toLayer(({ id }) => db(Pictures).delete(id))
)

export const app = (options: CloudNodeOptions) =>
  Layer.provide(
    CloudNode.layer(Api, { closed: true, collections: [Pictures], ...options }),
    handlers
  )

export const gateway = (options: { readonly listen: string }) =>
  Gateway.layer({ ...options, services: Api })
