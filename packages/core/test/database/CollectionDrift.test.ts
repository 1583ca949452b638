/** Tests stored documents and definitions that differ from the typed collection. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import * as Collection from "@distri/database/collection/Collection"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { passing } from "../passing.ts"
import { started, Users } from "./users.ts"

it.effect("[LI24] a page lists undecodable documents if asked to skip them", () =>
  Effect.gen(function* () {
    const { users } = yield* withTwoBelowZero
    const [{ found, undecodable }, log] = yield* logged(users.read({}, { onUndecodable: "skip" }))
    assert.deepStrictEqual(
      found.map(({ document }) => document._id),
      ["c"]
    )
    assert.deepStrictEqual(
      undecodable?.map(({ id }) => id),
      ["a", "b"]
    )
    assert.match(log, /"a" of "users".*age.*1 more on this page: "b"/s)
    assert.notProperty(yield* users.read({ filter: { _id: "c" } }), "undecodable")
  })
)

it.effect("[LI24] streams and watches continue after a page of only undecodable documents", () =>
  Effect.gen(function* () {
    const { users } = yield* withTwoBelowZero
    const named: Array<string> = []
    const onUndecodable = ({ id }: { id: string }) => Effect.sync(() => named.push(id))
    assert.lengthOf(yield* Stream.runCollect(users.stream({}, { limit: 2, onUndecodable })), 1)
    const watch = users.watch({ from: "start", onUndecodable })
    const [events, log] = yield* logged(Stream.runCollect(Stream.take(watch, 2)))
    assert.deepStrictEqual(
      events.map(({ kind }) => kind),
      ["initial", "ready"]
    )
    assert.deepStrictEqual([named, log], [["a", "b", "a", "b"], ""])
  })
)

it.effect("[LI26] create names every difference, and still adds the missing indexes", () =>
  Effect.gen(function* () {
    yield* startNode(7501)
    const { collection, documents } = yield* startClient([7501])
    yield* collection(redefined({ bytesMax: 9000, indexes: [{ name: "age", keys: ["age"] }] }))
      .create
    const Later = redefined({
      expires: "joined",
      documentsMax: 2,
      indexes: [
        { name: "age", keys: ["age"], unique: true },
        { name: "role", keys: ["role"] }
      ]
    })
    const { _tag, message } = yield* Effect.flip(collection(Later).create)
    assert.strictEqual(_tag, "InvalidCommand")
    for (const part of [
      `expires is not set in the database and "joined" in the definition`,
      "documentsMax is not set in the database and 2",
      "bytesMax is 9000 in the database and not set",
      `"age" is (age) in the database and (age) unique`,
      "run `alter`"
    ])
      assert.include(message, part)
    assert.lengthOf((yield* documents.describe!("users"))!.indexes, 2)
    yield* collection(Later).drop
    const [, log] = yield* logged(Effect.repeat(collection(Later).create, { times: 1 }))
    assert.strictEqual(log, "")
  }).pipe(Effect.scoped, passing, Effect.provide(Base))
)

it.effect(
  "[LI26] a changed index fails with IndexExists, and an undeclared index logs a warning",
  () =>
    Effect.gen(function* () {
      const { documents } = yield* started
      const Later = redefined({ indexes: [{ name: "age", keys: ["age", "role"] }] })
      const [error, log] = yield* logged(Effect.flip(Collection.over(documents, Later).create))
      assert.deepInclude(error, { _tag: "IndexExists", index: "age" })
      assert.include(error.message, "(age) in the database and (age, role) in the definition")
      assert.include(log, `keeps the index "name" (name) unique`)
    })
)

const redefined = (options: Omit<Collection.Options<typeof Users.document>, "document">) =>
  Collection.make("users", { document: Users.document, ...options })

const withTwoBelowZero = Effect.tap(started, ({ documents, users }) =>
  Effect.andThen(
    users.addAll(["a", "b", "c"].map((_id) => ({ _id, name: _id, age: 0 }))),
    Effect.forEach(["a", "b"], (id) =>
      documents.execute({ _tag: "UpdateDocument", collection: "users", id, inc: { age: -1 } })
    )
  )
)

const logged = <A, E>(self: Effect.Effect<A, E>) => {
  const lines: Array<unknown> = []
  const Lines = Logger.layer([Logger.make(({ message }) => lines.push(message))])
  return Effect.map(Effect.provide(self, Lines), (value) => [value, lines.join("\n")] as const)
}
