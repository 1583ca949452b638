import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import type { Restored } from "@distri/raft/Restored"
import * as Bootstrap from "../../src/membership/bootstrap.ts"
import { ClusterId } from "../../src/protocol/ReplicatedLog.ts"
import { raftTransportOf } from "../../../harness/log/raftTransportOf.ts"

/** The voters of the log that a node founds, if any. `told` has the nodes at its known addresses. */
const founded = Effect.fnUntraced(function* (id: string, told: Readonly<Record<string, string>>) {
  const begun: Array<Restored> = []
  const clock = yield* Clock.Clock
  const answer = (node: string) => ({ id: told[node]!, durability: "memory" as const, members: [] })
  const { run } = yield* Bootstrap.make({
    id,
    cluster: ClusterId.make("cloud"),
    durability: "memory",
    votersMax: 5,
    transport: raftTransportOf({
      addresses: Effect.succeed(Object.keys(told)),
      call: (node) => () => Effect.succeed(answer(node)) as never,
      send: () => Effect.void,
      resetBackoff: () => {}
    }),
    raftNode: () => undefined,
    initialize: (_, restored) => Effect.sync(() => void begun.push(restored)),
    abandon: Effect.succeed(true),
    isLeaving: () => false,
    nowMs: () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  })
  yield* Effect.forkScoped(run)
  yield* TestClock.adjust(100)
  return begun[0]?.snapshot.configuration.voters
}, Effect.provide(SecureRandom.layerWebCrypto))

it.effect(
  "[LM1] [SE11] one of two nodes founds the cloud, under whichever addresses they know each other",
  () =>
    Effect.gen(function* () {
      const one = "127.0.0.1:1/a"
      const two = "127.0.0.1:2/b"
      assert.deepStrictEqual(yield* founded(one, { "localhost:2": two }), [one])
      assert.isUndefined(yield* founded(two, { "localhost:1": one }))
      // These names sort before all addresses.
      assert.deepStrictEqual(yield* founded(one, { "0:2": two }), [one])
    })
)

it.effect("[LM1] [SE11] a node with several addresses counts once, including this node", () =>
  Effect.gen(function* () {
    const [one, two] = ["127.0.0.1:1/a", "127.0.0.1:2/b"]
    const told = { "localhost:1": one, "localhost:2": two, "127.0.0.1:2": two }
    // Counting three nodes would create three voters, one of which does not exist.
    assert.deepStrictEqual(yield* founded(one, told), [one])
  })
)
