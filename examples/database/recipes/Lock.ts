/** A lock that ends by itself if its owner disappears. */
import { Client, Collection } from "distri"
import { Effect, Option, Schema } from "effect"
import * as assert from "node:assert/strict"

class Locks extends Collection.make("locks", {
  document: Schema.Struct({ _id: Schema.String, owner: Schema.String, until: Schema.Date }),
  expires: "until"
}) {}

export const lock = Effect.gen(function* () {
  const locks = (yield* Client).collection(Locks)
  yield* locks.create

  /** Takes or renews the lock, and returns a fencing token. */
  const acquire = (name: string, owner: string) => {
    const lease = { set: { owner }, currentDate: { until: "30 seconds" } } as const
    return locks.update(name, lease, { upsert: true, if: { owner } }).pipe(
      Effect.map(({ version }) => Option.some(version)),
      Effect.catchTag("ConditionFailed", () => Effect.succeedNone)
    )
  }
  const release = (name: string, owner: string) => locks.deleteOne({ _id: name, owner })

  assert.ok(Option.isSome(yield* acquire("report", "worker-1")))
  assert.ok(Option.isNone(yield* acquire("report", "worker-2")))
  yield* release("report", "worker-1")
  assert.ok(Option.isSome(yield* acquire("report", "worker-2")))
})
