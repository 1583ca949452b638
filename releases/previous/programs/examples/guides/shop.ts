/** The user, the id and the collections that several pages use. */
import { Collection, User } from "distri"
import { Schema } from "effect"

/** For a payload that chooses the id of something new. Storing an empty or overlong id is a defect. */
export const Id = Schema.String.check(Schema.isPattern(/^[\w-]{1,128}$/))

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export class Products extends Collection.make("products", {
  document: Schema.Struct({ _id: Schema.String, stock: Schema.Natural }),
  open: true
}) {}

export class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String, product: Schema.String }),
  open: true
}) {}

export class People extends Collection.make("people", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String }),
  indexes: [{ name: "name", keys: ["name"], unique: true }],
  open: true
}) {}

export class Messages extends Collection.make("messages", {
  document: Schema.Struct({ _id: Schema.String, author: Schema.String, text: Schema.String }),
  open: true
}) {}

export class Articles extends Collection.make("articles", {
  document: Schema.Struct({
    _id: Schema.String,
    title: Schema.String,
    isArchived: Schema.optionalKey(Schema.Boolean)
  }),
  open: true
}) {}

export class Comments extends Collection.make("comments", {
  document: Schema.Struct({
    _id: Schema.String,
    article: Schema.String,
    text: Schema.String,
    isLocked: Schema.optionalKey(Schema.Boolean)
  }),
  indexes: [{ name: "article", keys: ["article"] }],
  open: true
}) {}
