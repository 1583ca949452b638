/** The user and the collections that several pages use. */
import { Collection, User } from "distri"
import { Schema } from "effect"

const _id = Schema.String

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export class Products extends Collection.make("products", {
  document: Schema.Struct({ _id, stock: Schema.Natural })
}) {}
export class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id, product: Schema.String })
}) {}
export class People extends Collection.make("people", {
  document: Schema.Struct({ _id, name: Schema.String }),
  indexes: [{ name: "name", keys: ["name"], unique: true }]
}) {}
export class Accounts extends Collection.make("accounts", {
  document: Schema.Struct({ _id, balance: Schema.Int })
}) {}
export class Messages extends Collection.make("messages", {
  document: Schema.Struct({ _id, author: Schema.String, text: Schema.String })
}) {}
export class Articles extends Collection.make("articles", {
  document: Schema.Struct({ _id, title: Schema.String }),
  open: true
}) {}
export class Comments extends Collection.make("comments", {
  document: Schema.Struct({ _id, article: Schema.String, text: Schema.String }),
  indexes: [{ name: "article", keys: ["article"] }],
  open: true
}) {}
