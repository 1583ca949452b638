import { Client, Service } from "distri"
import { Schema } from "effect"

class BadImage extends Schema.TaggedError<BadImage>()("BadImage", {}) {}

export class Thumbnail extends Service.make("Thumbnail", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array,
  error: BadImage, // a Schema.TaggedError, or a union of them
  repeat: "pure",
  concurrency: "cores"
}) {}

export const ClientLive = Client.layer({ seeds: ["127.0.0.1:7400"] })
