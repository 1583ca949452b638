// @module-tag long
import { JetStreamLog } from "@distri/jetstream"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { withServer } from "../../harness/nats/withServer.ts"
import { newFolder } from "../../harness/newFolder.ts"
import { commands, startNode } from "./inProcess.ts"

const stateOf = ({ digest, version }: { readonly digest: string; readonly version: number }) => ({
  version,
  digest
})

withServer(
  "[JS6] engine copy moves a cloud to JetStream and back",
  function* ({ replicas, servers }) {
    const url = `nats://${servers}/shop`
    const copy = `engine copy --replicas ${replicas}`
    const before = yield* startNode()
    yield* before.succeed('db add users {"_id":"before"}')
    assert.include(yield* before.error(`${copy} --to ${url} --nats-options [`), "a JSON object")
    // A single server could not keep the default of three replicas.
    const [there] = yield* before.json(`engine copy --to ${url} --nats-options {"replicas":1}`)
    assert.deepStrictEqual(stateOf(there), stateOf(yield* before.stats))
    assert.include(yield* before.error(`${copy} --to ${url}`), "already holds a database")

    const engine = Layer.orDie(JetStreamLog.layer({ servers: url, replicas, syncAlways: true }))
    const moved = yield* startNode({ engine, log: undefined })
    yield* moved.succeed('db add users {"_id":"moved"}')
    // A retried barrier can take the node past the version of the copy.
    const { back, data, stats } = yield* Effect.gen(function* () {
      const data = yield* newFolder
      const [back] = yield* commands().json(`${copy} --from ${url} --to ${data}`)
      const stats = yield* Effect.repeat(Effect.delay(moved.stats, 1), {
        until: ({ version }) => version >= back.version
      })
      return { back, data, stats }
    }).pipe(Effect.repeat({ until: (copied) => copied.stats.version === copied.back.version }))
    assert.deepStrictEqual(stateOf(back), stateOf(stats))
    assert.include(
      yield* commands().error(`${copy} --from ${url}s --to ${data}/new`),
      "no stream shops"
    )

    const after = yield* startNode({ data })
    assert.deepStrictEqual(yield* after.json("db find users"), [
      { _id: "before" },
      { _id: "moved" }
    ])
  }
)
