/** A call to the caller's own node skips the frames, and must behave as if it had not. */
import { assert } from "@effect/vitest"
import { Duration, Effect, Layer, Schema } from "effect"
import { RpcClient, RpcGroup } from "effect/rpc"
import { Client, CurrentRequest, Service } from "../../src/index.ts"
import { Load } from "@distri/rpc/base/Load"
import { clientAs, cloudKey } from "../../../harness/callers.ts"
import { startNode, tagOf, test } from "../functions/users.ts"

class Keep extends Service.make("Keep", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array
}) {}
class Head extends Service.make("Head", { success: Schema.String, repeat: "keyed" }) {}
class Lend extends Service.make("Lend") {}

/** Returns the client of the node's handlers. */
const start = Effect.gen(function* () {
  const load = { eventLoopP99Ms: 0, heapRatio: 0 }
  const kept: Array<Uint8Array> = []
  let own!: Client["Service"]
  const handlers = Layer.mergeAll(
    Keep.toLayer((bytes) => Effect.sync(() => (kept.push(bytes), bytes))),
    Head.toLayer(() =>
      CurrentRequest.useSync(({ headers, idempotencyKey, sent }) =>
        JSON.stringify([headers, sent?.key ?? idempotencyKey])
      )
    ),
    Lend.toLayer(() => Client.useSync((client) => void (own = client)))
  )
  yield* startNode(RpcGroup.make(Keep, Head, Lend), handlers).pipe(
    Effect.provideService(Load, { sample: Effect.sync(() => load), cores: 1 })
  )
  const remote = yield* clientAs(cloudKey)
  yield* remote.call(Lend, undefined)
  return { kept, load, own, remote }
})

test("[CL34] a caller and a handler share no memory", function* () {
  const { kept, own } = yield* start
  const sent = Uint8Array.of(1, 2, 3)
  const received = yield* own.call(Keep, sent)
  sent.fill(7)
  received.fill(8)
  assert.deepEqual([...kept[0]!], [1, 2, 3])
})

test("[CL34] a handler gets the same key and headers as from another process", function* () {
  const { own, remote } = yield* start
  const halfEmoji = "a\ud83d"
  const headOf = ({ call }: Pick<typeof own, "call">) =>
    call(Head, undefined, { idempotencyKey: halfEmoji }).pipe(
      RpcClient.withHeaders({ name: halfEmoji })
    )
  assert.equal(yield* headOf(own), yield* headOf(remote))
})

test("[CL35] a call does not keep retrying its own node while that sheds load", function* () {
  const { load, own, remote } = yield* start
  load.eventLoopP99Ms = 10_000
  yield* Effect.sleep("2 seconds")
  const durationOf = Effect.fnUntraced(function* ({ call }: Pick<typeof own, "call">) {
    const [duration, tag] = yield* Effect.timed(tagOf(call(Head, undefined)))
    assert.equal(tag, "Overloaded")
    return Duration.toMillis(duration)
  })
  assert.isBelow(yield* durationOf(own), 1_000)
  assert.isAbove(yield* durationOf(remote), 20_000)

  load.eventLoopP99Ms = 0
  yield* Effect.sleep("2 seconds")
  yield* own.call(Head, undefined)
})
