import { Collection, db, Mutation, Query, User } from "distri"
import { App } from "distri/app"
import { Option, Schema } from "effect"
import { Messages } from "./shop.ts"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), {
  trust: ["gateway"]
}) {}

export class Post extends Mutation.make("Post", { user: Me, payload: Schema.String }) {}

const post = Post.toLayer(function* (text) {
  const me = yield* Me
  yield* db(Messages).add({ author: me.id, text })
})

class Greeting extends Query.make("Greeting", { user: Me.optional, success: Schema.String }) {}

const greeting = Greeting.toLayer(function* () {
  const me = yield* Me.optional
  if (Option.isNone(me)) return "Welcome"
  return `Hi, ${me.value.id}`
})

class Employees extends Collection.make("employees", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

class Staff extends User.make("Staff", Schema.Struct({ id: Schema.String })) {}

const isStaff = Staff.toLayer(({ id }) => db(Employees).getOrFail(id))

export const app = App.make({
  name: "board",
  api: [Post, Greeting],
  collections: [Messages, Employees],
  handlers: [post, greeting, isStaff]
})
