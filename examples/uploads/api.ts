import { Service } from "distri"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

export class NoPicture extends Schema.TaggedError<NoPicture>()(
  "NoPicture",
  {},
  { httpApiStatus: 404 }
) {}

export class AddPicture extends Service.make("AddPicture", {
  http: "POST /pictures",
  payload: Schema.Struct({
    caption: Schema.optional(Schema.String),
    picture: Service.file({ bytesMax: 1_000_000_000 })
  }),
  success: Schema.Struct({ id: Schema.String })
}) {}

export class GetPicture extends Service.make("GetPicture", {
  http: "GET /pictures/:id",
  payload: Schema.Struct({ id: Schema.String }),
  success: Service.FilePart,
  error: NoPicture,
  stream: true
}) {}

export const Api = RpcGroup.make(AddPicture, GetPicture)
