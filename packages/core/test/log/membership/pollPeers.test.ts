import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import * as PollPeers from "@distri/log/membership/pollPeers"
import { CallFailed } from "@distri/log/protocol/RaftTransport"
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import { passing } from "../../passing.ts"
import { raftTransportOf } from "../../../../harness/log/raftTransportOf.ts"

const others = "bcdefghijkl"
const led = { log: "log", leader: "k", members: ["j/1", "k/1", "l/1"] }
const noLog = () => Effect.succeed({ members: [] })
const refused = Effect.fail(new CallFailed({ started: false, refused: true }))
const lost = Effect.fail(new CallFailed({ started: true }))

it.effect("[LI20] a replica polls only the leader, and the members once the leader is gone", () =>
  Effect.gen(function* () {
    const round = yield* surveyOf("z/1", led)
    assert.strictEqual(yield* round(() => Effect.succeed({ ...led, wanted: false })), "k")
    assert.strictEqual(
      yield* round((node) => (node === "k" ? refused : Effect.succeed(led))),
      "bcdjkl"
    )
    assert.strictEqual(yield* round(() => refused), others)
  })
)

it.effect("[LI20] while no leader replies, all addresses are polled in rotation", () =>
  Effect.gen(function* () {
    const round = yield* surveyOf("z/1", led)
    const later = Effect.andThen(
      TestClock.adjust("3 seconds"),
      round(() => lost)
    )
    const rounds = yield* Effect.replicateEffect(later, 8)
    assert.isAtMost(Math.max(...rounds.map(({ length }) => length)), 6)
    assert.strictEqual(new Set(rounds.join("")).size, others.length)
  })
)

it.effect("[LI20] among nodes without a log, only the founder polls all addresses", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* (yield* surveyOf("z/1"))(noLog), "bcd")
    assert.strictEqual(yield* (yield* surveyOf("a/1"))(noLog), others)
  })
)

it.effect.each([
  ["j/1", ["k"]],
  ["z/1", []]
] as const)("[RL21] a member, and no replica, dials a silent node anew: %s", ([id, expected]) =>
  Effect.gen(function* () {
    const disconnected: Array<string> = []
    const { poll } = yield* PollPeers.make(
      raftTransportOf({
        addresses: Effect.succeed(["k", "l", "m"]),
        call: (node) => () => (node === "l" ? lost : Effect.never),
        send: () => Effect.void,
        isConnected: (node) => node !== "m",
        disconnect: (node) => Effect.sync(() => void disconnected.push(node)),
        resetBackoff: () => {}
      }),
      () => ({ id, cluster: ClusterId.make("cloud"), durability: "memory" }),
      () => 0
    )
    yield* passing(poll({ id, ...led, members: [...led.members, "m/1"] }))
    yield* TestClock.adjust("3 seconds")
    assert.deepStrictEqual<ReadonlyArray<string>>(disconnected, expected)
  })
)

type Answer = (node: string) => Effect.Effect<object, CallFailed>

/** Returns a function that runs one round and returns the polled names. */
const surveyOf = Effect.fnUntraced(function* (id: string, known?: typeof led) {
  const clock = yield* Clock.Clock
  const asked = new Set<string>()
  let answer: Answer
  const { poll } = yield* PollPeers.make(
    raftTransportOf({
      addresses: Effect.succeed(others.split("")),
      call: (node) => () => {
        asked.add(node)
        return Effect.map(answer(node), (said) => ({ ...said, id: `${node}/1` }) as never)
      },
      send: () => Effect.void,
      resetBackoff: () => {}
    }),
    () => ({ id, cluster: ClusterId.make("cloud"), durability: "memory" }),
    () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  )
  return Effect.fnUntraced(function* (next: Answer) {
    answer = next
    asked.clear()
    yield* passing(poll({ id, log: known?.log, leader: known?.leader, members: [] }))
    return Array.from(asked).toSorted().join("")
  })
})
