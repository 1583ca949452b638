import { Mutation, Query } from "distri"
import { Gateway } from "distri/gateway"
import { Schema } from "effect"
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

export const gateway = Gateway.layer({
  services: [ListComments, AddComment],
  errors: {
    format: ({ code, detail }) => ({ error: code, message: detail }),
    schema: Schema.Struct({ error: Schema.String, message: Schema.String }), // for OpenAPI
    invalidStatus: 422 // in place of 400
  }
})
