import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Service, type StreamBroken, type StreamError } from "@distri/core"
import * as Arr from "effect/Array"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { long } from "../../../harness/tags.ts"
import type { Fault } from "../../src/program/Fault.ts"
import { join, story } from "../peer/story.ts"
import { fails, type Offer, served } from "./story.ts"

class Unlucky extends Schema.TaggedError<Unlucky>()("Unlucky", {}) {}
class Count extends Service.make("Count", {
  payload: Schema.Number,
  success: Schema.Int,
  error: Unlucky,
  stream: true
}) {}
class Sum extends Service.make("Sum", {
  payload: Schema.Struct({ start: Schema.Number, numbers: Service.input(Schema.Int) }),
  success: Schema.Number,
  concurrency: 1
}) {}
class Echo extends Service.make("Echo", {
  payload: Service.input(Schema.Uint8Array),
  success: Schema.Uint8Array,
  stream: true
}) {}
class Ping extends Service.make("Ping") {}

const counting = (items: (from: number) => Stream.Stream<number, Unlucky>): Offer => [
  Count,
  Count.toLayer(items)
]
const summing = (through = (numbers: Stream.Stream<number>) => numbers): Offer => [
  Sum,
  Sum.toLayer(({ numbers, start }) =>
    Effect.map(Stream.runSum(through(numbers)), (sum) => start + sum)
  )
]
const echo: Offer = [Echo, Echo.toLayer((items) => items)]
const ping: Offer = [Ping, Ping.toLayer(() => Effect.void)]

const each =
  (ms: number) =>
  <A>(stream: Stream.Stream<A>) =>
    Stream.mapEffect(stream, (item) => Effect.as(Effect.sleep(ms), item))
const utf8 = (text: string) => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes)
const mebibyte = 1024 * 1024

/** Collects the items of a stream and its final error. */
const upTo = Effect.fnUntraced(function* <A, E>(stream: Stream.Stream<A, E>) {
  const items: Array<A> = []
  const error = yield* Effect.flip(
    Stream.runForEach(stream, (item) => Effect.sync(() => items.push(item)))
  )
  return { error, items }
})

it.effect("[SR1] items arrive once and in order, out, in and both ways, by type and by bytes", () =>
  served(
    () => [counting((from) => Stream.range(from, 20_000)), summing(), echo],
    function* ({ call, sendDataWithParams, stream, streamData, upload }) {
      assert.deepStrictEqual(yield* Stream.runCollect(stream(Count, 1)), Arr.range(1, 20_000))
      assert.strictEqual(
        yield* upload(Sum, { start: 1, numbers: Stream.range(1, 20_000) }),
        200_010_001
      )
      assert.strictEqual(yield* call(Sum, { start: 1, numbers: Stream.empty }), 1)
      const pieces = [0, 1, mebibyte, mebibyte, 5].map((length, at) =>
        new Uint8Array(length).fill(at)
      )
      for (const echoed of [
        stream(Echo, Stream.fromArray(pieces)),
        streamData(Stream.fromArray(pieces), "Echo")
      ])
        assert.deepStrictEqual(
          (yield* Stream.runCollect(echoed)).map((got, at) => Buffer.compare(got, pieces[at]!)),
          [0, 0, 0, 0, 0]
        )
      const counted = yield* Stream.runCollect(streamData(utf8("19999"), "Count"))
      assert.deepStrictEqual(counted.map(textOf), ["19999", "20000"])
      const numbers = Stream.make(utf8("2"), utf8("3"))
      assert.strictEqual(textOf(yield* sendDataWithParams(numbers, "Sum", ['{"start":1}'])), "6")
    }
  )
)

it.effect(
  "[SR1] a source may fill its buffer again, and a handler may read its input in two runs",
  () =>
    served(
      () => [echo, summing((numbers) => Stream.concat(Stream.take(numbers, 2), numbers))],
      function* ({ streamData, upload }) {
        const buffer = new Uint8Array(65_536)
        const pieces = Stream.map(Stream.range(1, 3, 1), (at) => buffer.fill(at))
        const echoed = yield* Stream.runCollect(streamData(pieces, "Echo"))
        assert.deepStrictEqual(
          echoed.map(([first]) => first),
          [1, 2, 3]
        )
        assert.strictEqual(yield* upload(Sum, { start: 0, numbers: Stream.range(1, 100) }), 5050)
      }
    )
)

it.effect("a plain Rpc streams, also from a queue", () => {
  const Plain = Rpc.make("Plain", { success: Schema.Date, stream: true })
  const dates = [Schema.decodeSync(Schema.DateFromMillis)(5)]
  const Handler = RpcGroup.make(Plain).toLayer({
    Plain: () => Stream.toQueue(Stream.fromArray(dates), { capacity: 1 })
  })
  return served(
    () => [[Plain, Handler]],
    function* ({ stream }) {
      assert.deepStrictEqual(yield* Stream.runCollect(stream(Plain, undefined)), dates)
    }
  )
})

it.effect("[SR2] a stalled reader blocks its writer indefinitely, but no other call", () => {
  const made = { numbers: 0, pieces: 0 }
  const numbers = Stream.map(Stream.range(1, 50_000, 100), (number) => (made.numbers = number))
  const pieces = Stream.fromEffectRepeat(
    Effect.sync(() => new Uint8Array(mebibyte / 4).fill(made.pieces++))
  )
  return served(
    () => [counting(() => numbers), echo, ping],
    function* ({ call, stream }) {
      const pull = yield* Stream.toPull(stream(Count, 0))
      const first = yield* pull
      yield* yield* Stream.toPull(stream(Echo, Stream.take(pieces, 100)))
      yield* Effect.sleep("70 seconds")
      assert.closeTo(made.numbers, 8192, 200)
      assert.isAtMost(made.pieces, 10)
      yield* call(Ping, undefined)
      assert.strictEqual(
        first.length + (yield* Stream.runCount(Stream.fromPull(Effect.succeed(pull)))),
        50_000
      )
    }
  )
})

it.effect(
  "[SR3] [SR4] a reader that leaves and a writer that fails interrupt the other side at once",
  () => {
    const ends: Array<string> = []
    const noted =
      (name: string) =>
      <A>(stream: Stream.Stream<A>) =>
        Stream.onExit(stream, ({ _tag }) => Effect.sync(() => ends.push(`${name}: ${_tag}`)))
    const endless = Stream.concat(Stream.make(1, 2), Stream.never)
    return served(
      () => [
        counting(() => noted("count")(endless)),
        summing((numbers) => noted("sum")(Stream.take(numbers, 2)))
      ],
      function* ({ stream, upload }) {
        const soon = Effect.map(Effect.sleep(50), () => ends.splice(0))
        yield* Stream.runHead(stream(Count, 0))
        assert.deepStrictEqual(yield* soon, ["count: Failure"])
        const failing = upload(Sum, {
          start: 0,
          numbers: Stream.concat(Stream.make(1), Stream.fail("own" as const))
        })
        expectTypeOf(failing).toEqualTypeOf<Effect.Effect<number, "own" | StreamError>>()
        assert.strictEqual(yield* Effect.flip(failing), "own")
        assert.deepStrictEqual(yield* soon, ["sum: Failure"])
        assert.strictEqual(yield* upload(Sum, { start: 0, numbers: noted("source")(endless) }), 3)
        assert.deepStrictEqual(yield* soon, ["sum: Success", "source: Failure"])
      }
    )
  }
)

it.effect(
  "[SR1] an error, a defect or an unsendable item is reported after all earlier items",
  () => {
    const streams = [
      Stream.concat(Stream.make(1, 2), Stream.fail(new Unlucky())),
      Stream.concat(Stream.make(1, 2), Stream.die("secret")),
      Stream.make(1, 2, 2.5, 3)
    ]
    return served(
      () => [counting((at) => streams[at]!), summing(), echo],
      function* ({ sendDataWithParams, stream, upload }) {
        expectTypeOf(stream(Count, 0)).toEqualTypeOf<Stream.Stream<number, Unlucky | StreamError>>()
        for (const [at, tag] of ["Unlucky", "ServiceFailed", "ServiceFailed"].entries()) {
          const { error, items } = yield* upTo(stream(Count, at))
          assert.deepStrictEqual([items, error._tag], [[1, 2], tag])
        }
        yield* fails("InvalidPayload", upload(Sum, { start: 0, numbers: Stream.make(0.5) }))
        yield* fails(
          "InvalidPayload",
          sendDataWithParams(Stream.make(utf8("x")), "Sum", ['{"start":1}'])
        )
        yield* fails(
          "BodyTooLarge",
          Stream.runDrain(stream(Echo, Stream.make(new Uint8Array(2 * mebibyte))))
        )
      },
      { check: [] }
    )
  }
)

long(it.effect)("[SR5] the timeout limits the time between items, and not the stream", () =>
  served(
    () => [
      counting((ms) => Stream.concat(Stream.make(0), each(ms)(Stream.range(1, 5)))),
      summing(Stream.tap((number) => Effect.sleep(number > 0 ? 2000 : 0)))
    ],
    function* ({ stream, upload }) {
      assert.strictEqual(yield* Stream.runCount(stream(Count, 900, { timeout: 1000 })), 6)
      assert.strictEqual(yield* Stream.runCount(stream(Count, 125_000, { timeout: Infinity })), 6)
      const [took, { error }] = yield* Effect.timed(upTo(stream(Count, 2000, { timeout: 1000 })))
      assert.deepInclude(error, { reason: "Idle", received: 1 })
      assert.closeTo(Duration.toMillis(took), 1000, 50)
      yield* fails(
        "StreamBroken",
        upload(Sum, { start: 0, numbers: Stream.make(1) }, { timeout: 1000 })
      )
      // The handler needs longer for one batch than the timeout, but not for one item.
      assert.strictEqual(
        yield* upload(Sum, { start: 0, numbers: Stream.range(-3, 20) }, { timeout: 5000 }),
        204
      )
    },
    { duration: "20 minutes" }
  )
)

describe.each([
  ["restart", "Draining"],
  ["crash", "Lost"]
] as const)("after a %s of its node", (kind, reason) => {
  const options = {
    nodes: 3,
    check: [],
    faults: [
      {
        kind,
        at: 7000,
        node: "n1",
        downMs: 60_000,
        ...(kind === "crash" && { afterTasks: 0, isSilent: false, losesDisk: false })
      } as Fault
    ]
  }

  long(it.effect)("[SR6] a stream reports its progress, and resumes on another node", () =>
    served(
      () => [counting((from) => each(20)(Stream.range(from, 249)))],
      function* ({ stream }, [node]) {
        const { error, items } = yield* upTo(stream(Count, 0, { node }))
        assert.deepInclude(error, { reason, received: items.length })
        const rest = yield* Stream.runCollect(stream(Count, items.length))
        assert.deepStrictEqual([...items, ...rest], Arr.range(0, 249))
      },
      options
    )
  )

  long(it.effect)("[SR4] [SR6] an upload reports how many items the handler has consumed", () => {
    let last = 0
    return served(
      () => [summing(Stream.map((number) => (last = number)))],
      function* ({ upload }, [node]) {
        const numbers = each(20)(Stream.range(1, 250))
        const error = (yield* Effect.flip(
          upload(Sum, { start: 0, numbers }, { node })
        )) as StreamBroken
        assert.strictEqual(error.reason, reason)
        assert.isAbove(last, 50)
        assert.oneOf(last - error.taken, reason === "Draining" ? [0] : [0, 1])
      },
      options
    )
  })
})

it.effect("[CL17] a drain lets a fully received upload finish", () =>
  served(
    () => [summing(each(3000))],
    function* ({ upload }) {
      assert.strictEqual(yield* upload(Sum, { start: 0, numbers: Stream.make(1, 2, 3) }), 6)
    },
    { faults: [{ kind: "restart", at: 6000, node: "n1", downMs: 60_000 }], check: [] }
  )
)

it.effect("[CL9] a stream that is refused is tried again, and its input runs once", () =>
  served(
    () => [summing()],
    function* ({ upload }) {
      const first = yield* Effect.forkChild(
        upload(Sum, { start: 0, numbers: each(3000)(Stream.make(1)) })
      )
      let runs = 0
      const numbers = Stream.sync(() => ++runs)
      assert.strictEqual(yield* Effect.delay(upload(Sum, { start: 0, numbers }), 100), 1)
      assert.deepStrictEqual([first.pollUnsafe()?._tag, runs], ["Success", 1])
    }
  )
)

it.effect("a call of the wrong kind names the right one, and no handler runs", () =>
  served(
    () => [counting(() => Stream.die("ran")), [Ping, Ping.toLayer(() => Effect.die("ran"))]],
    function* ({ call, sendData, stream, upload }) {
      const wrong: ReadonlyArray<readonly [Effect.Effect<unknown, unknown>, string]> = [
        [call(Count, 0), "use stream(...)"],
        [Stream.runDrain(stream(Ping as never, undefined as never)), "use call(...)"],
        [upload(Sum, { start: 0, numbers: [1] as never }), "numbers has to be a Stream"],
        [sendData(utf8("1"), "Count"), "we have no stream, the other side has a stream out"],
        [sendData(Stream.empty, "Ping"), "we have a stream in, the other side has no stream"]
      ]
      for (const [called, says] of wrong)
        assert.include(String(yield* Effect.flip(Effect.catchDefect(called, Effect.fail))), says)
    }
  )
)

it.effect("[SR1] [SC1] peers stream to each other, also with schemas that differ", () =>
  story(function* () {
    const ana = yield* Effect.provide(join("ana", { services: RpcGroup.make(Count, Sum) }), [
      Count.toLayer((to) => Stream.range(1, to)),
      Sum.toLayer(({ numbers }) => Stream.runSum(numbers))
    ])
    const ben = yield* join("ben")
    const Wider = Service.make("Count", {
      payload: Schema.NullOr(Schema.Number),
      success: Schema.Number,
      stream: true
    })
    assert.strictEqual(
      yield* ben.upload(ana.id, Sum, { start: 0, numbers: ben.stream(ana.id, Wider, 100) }),
      5050
    )
  })
)
