import { db, Mutation, Query, User } from "distri"
import { Option, Schema } from "effect"
import { Messages } from "./shop.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), { trust: ["gateway"] }) {}
class Post extends Mutation.make("Post", { user: Me, payload: Schema.String }) {}

const post = Post.toLayer(function* (text) {
  const { id } = yield* Me
  yield* db(Messages).add({ author: id, text })
})

class Greeting extends Query.make("Greeting", { user: Me.optional, success: Schema.String }) {}

const greeting = Greeting.toLayer(function* () {
  return Option.match(yield* Me.optional, {
    onNone: () => "Welcome",
    onSome: ({ id }) => `Hi, ${id}`
  })
})

export { greeting, Me, Post, post }
