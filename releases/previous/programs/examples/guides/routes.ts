import { Mutation, Query } from "distri"
import { App } from "distri/app"
import { Effect, Schema } from "effect"
import { Me } from "./shop.ts"

const Comment = Schema.Struct({ author: Schema.String, text: Schema.String })

class NotFound extends Schema.TaggedError<NotFound>()("NotFound", {}, { httpApiStatus: 404 }) {}

class ListComments extends Query.make("ListComments", {
  http: "GET /api/articles/:slug/comments",
  user: Me.optional,
  payload: Schema.Struct({ slug: Schema.String, limit: Schema.optionalKey(Schema.Int) }),
  success: Schema.Array(Comment),
  error: NotFound
}) {}

class AddComment extends Mutation.make("AddComment", {
  http: "POST /api/articles/:slug/comments",
  user: Me,
  payload: Schema.Struct({ slug: Schema.String, text: Schema.NonEmptyString }),
  success: Comment.annotate({ httpApiStatus: 201 }),
  error: NotFound
}) {}

const listComments = ListComments.toLayer(() => Effect.succeed([]))

const addComment = AddComment.toLayer(function* ({ text }) {
  const me = yield* Me
  return { author: me.id, text }
})

export const app = App.make({
  name: "blog",
  api: [ListComments, AddComment],
  handlers: [listComments, addComment],
  gateway: {
    errors: {
      format: ({ code, detail }) => ({ error: code, message: detail }),
      schema: Schema.Struct({ error: Schema.String, message: Schema.String }), // for OpenAPI
      invalidStatus: 422 // in place of 400
    }
  }
})
