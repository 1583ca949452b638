/** The limits of live queries. A subscription that meets one fails alone, and recovers when the cause ends. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as RpcClient from "effect/rpc/RpcClient"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { LiveService } from "@distri/functions/protocol/LiveService"
import { Behind, connect, follow, Odd, scrape, settle, test, Top } from "./liveCloud.ts"

test("[FN7] a bad query or payload fails alone, and the log has the remedy", function* ({
  client,
  probe
}) {
  const payloads = ["time", "random", "unfit", "x".repeat(16_383), 1 as never, "x".repeat(16_382)]
  const seen = yield* Effect.forEach(payloads, (how) => follow(client, Odd, how))
  yield* client.synced
  const [failed, invalid] = ["ServiceFailed", "InvalidPayload"]
  assert.deepEqual(seen.flat(), [failed, failed, failed, invalid, invalid, "xxxxxxxxxx"])
  for (const words of ["pass the time in the payload", "pass a seed", "does not fit the schema"])
    assert.include(probe.logs.join(), words)
})

test("[FN8][FN14] a run is stopped after a second, and tried again later", function* ({
  client,
  probe
}) {
  const seen = yield* follow(client, Odd, "never")
  yield* Effect.sleep(950)
  assert.deepEqual(seen, [])
  yield* Effect.sleep(200)
  assert.deepEqual(seen, ["ServiceFailed"])
  assert.include(probe.logs.join(), "must wait for nothing but db")
  probe.hangs = false
  yield* Effect.sleep("15 seconds")
  assert.deepEqual(seen, ["ServiceFailed", "never"])
})

test("[FN7] a result of over 768 KiB is refused until it shrinks", function* ({ client, set }) {
  const quotes = 2
  yield* set("size", 768 * 1024 - quotes + 1)
  const seen = yield* follow(client, Odd, "large")
  yield* client.synced
  yield* Effect.andThen(set("size", 768 * 1024 - quotes), client.synced)
  assert.deepEqual([seen[0], (seen[1] as string).length], ["BodyTooLarge", 768 * 1024 - quotes])
})

test(
  "[FN7] a stream and a node take a limited number of subscriptions",
  function* ({ client }) {
    const first = yield* Scope.make()
    yield* Scope.provide(follow(client, Top, "a"), first)
    const ofStream = yield* Effect.replicateEffect(follow(client, Top, "a"), 2)
    yield* client.synced
    const other = yield* connect()
    const ofNode = yield* Effect.replicateEffect(follow(other, Top, "a"), 2)
    yield* other.synced
    assert.deepEqual(
      [ofStream, ofNode],
      [
        [[[]], ["Overloaded"]],
        [[[]], ["Overloaded"]]
      ]
    )
    yield* Effect.andThen(Scope.close(first, Exit.void), Effect.sleep("3 seconds"))
    assert.sameDeepMembers([ofStream[1], ofNode[1]], [["Overloaded", []], ["Overloaded"]])
  },
  { limits: { streamSubscriptionsMax: 2, nodeSubscriptionsMax: 3 } }
)

test("[FN12] a subscription that middleware has refused recovers", function* ({ client, probe }) {
  probe.isClosed = true
  const seen = yield* follow(client, Behind, "in")
  yield* Effect.sleep("20 seconds")
  probe.isClosed = false
  yield* Effect.sleep("11 seconds")
  assert.deepEqual(seen, ["Denied", "in"])
})

test("[AC15] a subscription has no result while its middleware refuses", function* ({
  client,
  probe
}) {
  const seen = yield* follow(client, Behind, "in")
  yield* Effect.sleep("12 seconds")
  assert.deepEqual(seen, ["in"])
  probe.isClosed = true
  yield* Effect.sleep("5 seconds")
  assert.deepEqual(seen, ["in", "Denied"])
  probe.isClosed = false
  yield* Effect.sleep("15 seconds")
  assert.equal(seen.at(-1), "in")
})

test(
  "[FN8] the results of a node stay within their budget",
  function* ({ client }) {
    const first = yield* Scope.make()
    yield* Scope.provide(follow(client, Odd, "wide1"), first)
    const [second, small] = yield* Effect.all([
      follow(client, Odd, "wide2"),
      follow(client, Top, "a")
    ])
    yield* client.synced
    assert.deepEqual([second, small], [["Overloaded"], [[]]])
    assert.isBelow((yield* scrape("distri_live_size"))[0]!, 1_000_000)
    yield* Effect.andThen(Scope.close(first, Exit.void), Effect.sleep("15 seconds"))
    assert.lengthOf(second[1] as string, 700_000)
  },
  { limits: { resultsMaxBytes: 1_000_000 } }
)

test(
  "[FN7] the payloads of a node's subscriptions stay within their budget",
  function* ({ client }) {
    const first = yield* Scope.make()
    yield* Scope.provide(follow(client, Top, "a".repeat(1000)), first)
    const second = yield* follow(client, Top, "b".repeat(1000))
    yield* client.synced
    yield* Effect.andThen(Scope.close(first, Exit.void), Effect.sleep("3 seconds"))
    assert.deepEqual(second, ["Overloaded", []])
  },
  { limits: { argumentsMaxBytes: 5000 } }
)

test("[FN7] a caller that does not read skips versions", function* ({ client, set }) {
  const subscribe = [{ id: 1, group: 1, query: "Odd", payload: '"wide"' }]
  const requests = Stream.concat(
    Stream.make({ subscribe, unsubscribe: [], sync: [] }),
    Stream.never
  )
  const isReading = Latch.makeUnsafe(false)
  let digits = ""
  yield* client.stream(LiveService, requests).pipe(
    Stream.runForEach(({ updates }) =>
      Effect.map(isReading.await, () => (digits += updates[0]!.outcome.json[1]))
    ),
    Effect.forkScoped
  )
  for (let at = 0; at < 9; at += 1) yield* Effect.andThen(settle, set(`item${at}`, 0))
  yield* settle
  yield* Effect.andThen(isReading.open, settle)
  // The first few had filled the window of the stream.
  assert.match(digits, /^012?3?9$/)
})

test("[FN7] text that is not Unicode breaks no other subscription of its stream", function* ({
  client
}) {
  const half = "\ud800"
  const seen = yield* Effect.all([
    follow(client, Behind, half),
    follow(client, Behind, "in").pipe(RpcClient.withHeaders({ half })),
    follow(client, Top, "a")
  ])
  yield* Effect.timeout(client.synced, "1 second")
  assert.deepEqual(seen, [[yield* client.call(Behind, half)], ["in"], [[]]])
})
