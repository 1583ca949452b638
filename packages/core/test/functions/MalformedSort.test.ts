import { assert } from "@effect/vitest"
import { Cause, Effect, Stream } from "effect"
import { bodyOf, Items, items, look, test } from "./mutations.ts"

type Any = Effect.Effect<any, any>

const changes = { inc: { count: 1 } }

for (const sort of [
  ["_id"],
  "_id",
  { _id: 1 },
  [["_id", "desc"]],
  [["_id", 0]],
  [[1, 1]],
  [null]
] as Array<never>)
  test(`every API refuses the sort ${JSON.stringify(sort)}`, function* (cloud) {
    const { client, stored } = cloud
    for (const _id of "ab") yield* stored.add({ _id, count: 0 })
    const inHandler = (step: () => Effect.Effect<unknown, unknown, unknown>) =>
      Effect.map(cloud.run(bodyOf(Effect.suspend(step))), cloud.takeLog)
    const ways: Record<string, Any> = {
      read: stored.read({ sort }),
      live: Stream.runHead(stored.live({ sort })),
      updateOne: stored.updateOne({}, changes, { sort }),
      deleteOne: stored.deleteOne({}, { sort }),
      transaction: client.transaction((tx) => tx.collection(Items).find({ sort })),
      query: Effect.map(
        look(cloud, bodyOf(Effect.suspend(() => items.page({ sort })))),
        cloud.takeLog
      ),
      "db.find": inHandler(() => items.find({ sort })),
      "db.aggregate": inHandler(() => items.aggregate({ groupBy: "count", fields: {}, sort })),
      "db.findOneAndUpdate": inHandler(() => items.findOneAndUpdate({}, changes, { sort })),
      "db.findOneAndDelete": inHandler(() => items.findOneAndDelete({}, { sort }))
    }
    const unclear: Array<string> = []
    for (const [name, way] of Object.entries(ways)) {
      const outcome = yield* Effect.catchCause(way, (cause) => Effect.succeed(Cause.pretty(cause)))
      const [message = ""] = String(outcome).split("\n    at ")
      if (!/\bsort\b/.test(message) || /not a function|not iterable/.test(message))
        unclear.push(`${name}: ${message}`)
    }
    assert.equal(unclear.join("\n"), "")
    assert.equal(yield* stored.count({ count: 0 }), 2)
  })
