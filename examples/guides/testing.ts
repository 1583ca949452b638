import { assert, it } from "@effect/vitest"
import { Client } from "distri"
import { TestCloud } from "distri/simulation"
import { Effect } from "effect"
import { Messages } from "./shop.ts"
import { Me, Post, post } from "./users.ts"

it.effect("a post has its author", () =>
  Effect.gen(function* () {
    const [client, messages] = [yield* Client, yield* TestCloud.collection(Messages)]
    yield* client.call(Post, "hello").pipe(Me.as({ id: "ada" }))
    assert.equal(yield* messages.count({ author: "ada" }), 1)
  }).pipe(Effect.provide(TestCloud.layer([Post], post)))
)
