import { assert, it } from "@effect/vitest"
import { Client } from "distri"
import { TestCloud } from "distri/simulation"
import { Effect } from "effect"
import { Messages } from "./shop.ts"
import { app, Me, Post } from "./users.ts"

it.effect("a post has its author", () =>
  Effect.gen(function* () {
    const client = yield* Client
    yield* client.call(Post, "hello").pipe(Me.as({ id: "ada" }))

    const messages = yield* TestCloud.collection(Messages)
    assert.equal(yield* messages.count({ author: "ada" }), 1)
  }).pipe(Effect.provide(TestCloud.layer(app)))
)
