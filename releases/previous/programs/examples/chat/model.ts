/** The collections. They are open, because the handlers and their guard `mySeat` decide who may use a room. */
import { Collection } from "distri"
import { Schema } from "effect"

export class People extends Collection.make("people", {
  document: Schema.Struct({
    _id: Schema.String,
    name: Schema.String,
    posts: Schema.optionalKey(Schema.Int)
  }),
  indexes: [{ name: "name", keys: ["name"], unique: true }],
  open: true
}) {}

/** `_id` is the name of the room, and `messages` counts its messages. */
export class Rooms extends Collection.make("rooms", {
  document: Schema.Struct({ _id: Schema.String, messages: Schema.Int }),
  open: true
}) {}

/** Who is in which room. `_id` is `room/person`. */
export class Seats extends Collection.make("seats", {
  document: Schema.Struct({ _id: Schema.String, room: Schema.String, person: Schema.String }),
  indexes: [{ name: "person", keys: ["person"] }],
  open: true
}) {}

export class Messages extends Collection.make("messages", {
  document: Schema.Struct({
    _id: Schema.String,
    room: Schema.String,
    number: Schema.Int,
    author: Schema.String,
    text: Schema.String
  }),
  indexes: [{ name: "room", keys: ["room", "number"] }],
  open: true
}) {}

/** Who types in which room. `_id` is that of the seat, and the document is deleted at `until`. */
export class Typists extends Collection.make("typists", {
  document: Schema.Struct({ _id: Schema.String, room: Schema.String, until: Schema.Date }),
  indexes: [{ name: "room", keys: ["room"] }],
  expires: "until",
  open: true
}) {}
