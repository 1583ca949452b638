/** Tests how long a node retries a write, and which error it then returns. */
import { assert, it } from "@effect/vitest"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import * as TestClock from "effect/testing/TestClock"
import { long } from "../../../harness/tags.ts"
import {
  Ambiguous,
  type AppendError,
  LogEntry,
  LogIndex,
  LogTime,
  type ReplicatedLog,
  Unavailable
} from "@distri/log/protocol/ReplicatedLog"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { passing } from "../passing.ts"
import { overFake } from "./nodes.ts"

long(it.effect)(
  "[RL9] a write that never reached the log fails with its real error at any timeout",
  () =>
    Effect.gen(function* () {
      let refusal: AppendError = new Unavailable({ reason: "NoLeader" })
      const log = {
        append: () => Effect.suspend(() => Effect.fail(refusal)),
        entries: () => Stream.never,
        snapshots: { latest: Effect.succeedNone }
      } as unknown as ReplicatedLog["Service"]
      const { database } = yield* overFake(log)
      for (refusal of [refusal, new Overloaded({ retryAfterMs: 50, reason: "log" })])
        for (const timeout of [200, 500, 1000, 3000, 5000, 10_000]) {
          const write = database.documents.execute(
            { _tag: "CreateCollection", collection: "a" },
            { idempotencyKey: "k", timeout }
          )
          const all = yield* Effect.forkChild(
            Effect.forEach(Array.from({ length: 50 }), () => Effect.flip(write), {
              concurrency: "unbounded"
            })
          )
          yield* TestClock.adjust(timeout)
          const tags = new Set((yield* Fiber.join(all)).map(({ _tag }) => _tag))
          assert.deepStrictEqual([...tags], [refusal._tag], `in ${timeout} ms`)
        }
    })
)

it.effect(
  "[DB28] a write waits for a slow replica, and for a stalled one if it cannot redirect",
  () =>
    Effect.gen(function* () {
      /** The write becomes the seventh entry; the replica applies `entries` further entries, one per second. */
      const waitedFor = Effect.fnUntraced(function* (entries: number, timeout: number) {
        const log = {
          append: () => Effect.succeed(LogIndex.make(7)),
          entries: () =>
            Stream.concat(
              Stream.fromIterable(Array.from({ length: entries }, (_, at) => entry(at + 2))).pipe(
                Stream.mapEffect((next) => Effect.delay(Effect.succeed(next), "1 second"))
              ),
              Stream.never
            ).pipe(Stream.prepend([enablesFloor])),
          snapshots: { latest: Effect.succeedNone }
        } as unknown as ReplicatedLog["Service"]
        const { database } = yield* overFake(log)
        yield* passing(Effect.sleep(1))
        const write = database.executeForRemoteCaller(
          { _tag: "CreateCollection", collection: "a" },
          { idempotencyKey: "k", timeout }
        )
        const [took, error] = yield* passing(Effect.timed(Effect.flip(write)))
        assert.strictEqual(error._tag, "Ambiguous")
        return Duration.toSeconds(took)
      })
      const hung = yield* waitedFor(0, 10_000)
      assert.isTrue(hung > 1.9 && hung < 2.5, `${hung} s`)
      // These entries do not contain the write's result.
      assert.isAbove(yield* waitedFor(6, 10_000), 5)
      assert.isAbove(yield* waitedFor(0, 1000), 0.9)
    })
)

const enablesFloor = LogEntry.make({
  index: LogIndex.make(1),
  time: LogTime.make(0),
  kind: "command",
  data: CommandCodec.encode({
    language: 1,
    sender: { _tag: "System" },
    operation: { _tag: "SetLanguage", language: Language.floor }
  })
})

const entry = (index: number) =>
  LogEntry.make({
    index: LogIndex.make(index),
    time: LogTime.make(0),
    kind: "internal",
    data: new Uint8Array()
  })

it.effect(
  "[DB28] a write of unknown outcome is retried for long only if it cannot be redirected",
  () =>
    Effect.gen(function* () {
      const doubtsOf = Effect.fnUntraced(function* (caller: "execute" | "executeForRemoteCaller") {
        let isFirst = true
        const log = {
          append: () =>
            Effect.suspend((): Effect.Effect<never, Ambiguous | Unavailable> => {
              if (!isFirst) return Effect.fail(new Unavailable({ reason: "NoLeader" }))
              isFirst = false
              return Effect.delay(Effect.fail(new Ambiguous({ id: "k" })), "3 seconds")
            }),
          entries: () => Stream.prepend(Stream.never, [enablesFloor]),
          snapshots: { latest: Effect.succeedNone }
        } as unknown as ReplicatedLog["Service"]
        const { database } = yield* overFake(log)
        yield* passing(Effect.sleep(1))
        const { execute } =
          caller === "execute" ? database.documents : { execute: database[caller] }
        const write = execute(
          { _tag: "CreateCollection", collection: "a" },
          { idempotencyKey: "k" }
        )
        const [took, error] = yield* passing(Effect.timed(Effect.flip(write)))
        assert.strictEqual(error._tag, "Ambiguous")
        return Duration.toSeconds(took)
      })
      assert.isBelow(yield* doubtsOf("executeForRemoteCaller"), 6)
      assert.isAbove(yield* doubtsOf("execute"), 8)
    })
)
