import {
  Client,
  CloudNode,
  Load,
  MemoryTransport,
  Mutation,
  Service,
  ThreadStats
} from "@distri/core"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { assert, describe, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { readFileSync } from "node:fs"
import { SeededRandom } from "../../../harness/seededRandom.ts"
import { simulated } from "../../../harness/simulated.ts"
import * as Threads from "../../src/Threads.ts"
import * as Handlers from "./handlers.ts"
import { Act, Count, Describe, Halve, Me, Odd, Reverse, Tenant, WithTenant } from "./handlers.ts"

const listen = "127.0.0.1:7400"
const patiently = { timeout: "10 minutes" } as const

/** A node with one thread. On a busy machine that thread is slow, since it has a low priority. */
const startWith = Effect.fnUntraced(function* (isolation: keyof typeof Handlers.pools) {
  const lines: Array<string> = []
  const spans: Array<Tracer.Span> = []
  const platform = yield* Layer.build(
    Layer.mergeAll(
      MemoryTransport.layer,
      Load.layerNoop,
      SeededRandom,
      Logger.layer([Logger.map(Logger.formatLogFmt, (line) => lines.push(line))]),
      Layer.succeed(Tracer.Tracer, {
        span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]!
      }),
      Layer.succeed(Tenant, { name: "the application" }),
      Layer.succeed(WithTenant, (handler) =>
        Effect.provideService(handler, Tenant, { name: "acme" })
      )
    )
  )
  const nodeScope = yield* Scope.fork(yield* Effect.scope)
  const node = CloudNode.layer(RpcGroup.make(...Handlers.services), { listen, leaveOnStop: false })
  yield* Effect.provide(
    Layer.buildWithScope(Layer.provide(node, Handlers.pools[isolation]), nodeScope),
    platform
  )
  const client = Context.get(
    yield* Effect.provide(Layer.build(Client.layer({ seeds: [listen] })), platform),
    Client
  )
  const log = () => lines.join("\n")
  return {
    client,
    log,
    spans,
    stop: Scope.close(nodeScope, Exit.void),
    act: (name: string) =>
      Effect.provide(
        Effect.withSpan(client.call(Act, name, { timeout: "2 minutes" }), "test"),
        platform
      ),
    logged: (text: string) =>
      Effect.repeat(Effect.void, {
        until: () => log().includes(text),
        schedule: Schedule.spaced(5)
      }).pipe(Effect.map(() => (lines.length = 0)))
  }
})

type Check = (node: Effect.Success<ReturnType<typeof startWith>>) => Effect.Effect<unknown, unknown>

/** These hold on a thread and in process alike. */
const checks: Record<string, Check> = {
  "[TH1] results, typed errors and calls by name": Effect.fnUntraced(function* ({ client }) {
    assert.equal(yield* client.call(Halve, 8), 4)
    assert.deepEqual(yield* Effect.flip(client.call(Halve, 7)), new Odd({ number: 7 }))
    assert.deepEqual([...(yield* client.sendData(Uint8Array.of(1, 2), "Reverse"))], [2, 1])
  }),
  "[TH1] the user, the middleware's data, the key and the deadline": Effect.fnUntraced(function* ({
    client
  }) {
    const call = client.call(Describe, undefined, { idempotencyKey: "k", timeout: "5 minutes" })
    assert.equal(
      yield* Me.as({ id: "ada", since: new Date(0) })(call),
      "ada since 1970 of acme, k, 5 min"
    )
    assert.equal((yield* Effect.flip(call))._tag, "NotAuthorized")
  }),
  "[TH1] streams, which fail, end early, and wait for the thread": Effect.fnUntraced(function* ({
    client
  }) {
    const sum = Stream.runSum(client.stream(Count, 1000))
    assert.deepEqual(yield* Effect.all([sum, sum], { concurrency: 2 }), [500_500, 500_500])
    const withError = client.stream(Count, 3).pipe(Stream.catch(Stream.succeed))
    assert.deepEqual(yield* Stream.runCollect(withError), [1, 2, 3, new Odd({ number: 3 })])
    assert.deepEqual(yield* Stream.runCollect(Stream.take(client.stream(Count, 1e12), 2)), [1, 2])
    assert.equal(yield* client.call(Halve, 2), 1)
  }),
  "[TH17] a result has a size limit, and a stream has none": Effect.fnUntraced(function* ({
    client
  }) {
    const { message } = yield* Effect.flip(client.call(Handlers.Zeros, 17e6, patiently))
    assert.include(
      message,
      "its result has 17 MiB or more, and the resultLimit of its threads is 16 MiB"
    )
    const unencoded = yield* Effect.flip(client.call(Handlers.Copies, 200, patiently))
    assert.include(unencoded.message, "its result has 191 MiB or more")
    assert.equal(yield* Stream.runCount(client.stream(Handlers.Parts, 17, patiently)), 17)
  }),
  "[TH1] a redirect": Effect.fnUntraced(function* ({ client }) {
    const error = yield* Effect.flip(client.call(Act, "redirect", { node: listen as never }))
    assert.match(error.message, /is not ready \(it has no model\)/)
  }),
  "[TH3] logs and spans": Effect.fnUntraced(function* ({ act, log, spans }) {
    yield* act("log")
    assert.match(log(), /level=WARN.*parsed.*pages.*3.*<redacted>.*file=a\.pdf/i)
    const inner = spans.find(({ name }) => name === "inner")!
    assert.deepEqual(ancestry(inner), ["inner", "outer", "Act"])
    assert.equal(inner.traceId, spans.findLast(({ name }) => name === "test")!.traceId)
    assert.deepEqual([inner.attributes.get("pages"), inner.status._tag], [3, "Ended"])
  }),
  "[TH3] a defect has the handler's line in the log, and keeps the thread": Effect.fnUntraced(
    function* ({ act, log }) {
      const { calls } = yield* act("nothing")
      assert.match((yield* Effect.flip(act("throw"))).message, /its log has the cause/)
      const source = readFileSync(`${import.meta.dirname}/handlers.ts`, "utf8").split("\n")
      const line = 1 + source.findIndex((text) => text.includes("a secret cause"))
      assert.match(log(), new RegExp(`RangeError: a secret cause[^]*handlers\\.ts:${line}:`))
      yield* Effect.flip(act("undeclared"))
      assert.include(log(), "the handler of Act has to catch or declare")
      assert.equal((yield* act("nothing")).calls, calls + 3)
    }
  ),
  "[TH7] no database, and no service of the application": Effect.fnUntraced(function* ({
    act,
    log
  }) {
    yield* Effect.flip(act("database"))
    assert.include(log(), "a thread has no Database: it cannot use the database")
    yield* Effect.flip(act("tenant"))
    assert.include(log(), "a thread has no Tenant; provide its layer")
  }),
  "[TH6] a stop finishes the call, and closes the layer": Effect.fnUntraced(function* ({
    act,
    log,
    logged,
    stop
  }) {
    const call = yield* Effect.forkChild(act("nap"))
    yield* Effect.andThen(logged("message=started"), stop)
    assert.include(log(), `closed after ${(yield* Fiber.join(call)).calls} calls`)
  })
}

const ancestry = (span: Tracer.AnySpan | undefined): Array<string> =>
  span?._tag === "Span" ? [span.name, ...ancestry(Option.getOrUndefined(span.parent))] : []

const inProcess = Effect.provideService(StandIn, new MemoryBucket())

const startupError = (layer: Layer.Layer<never>) =>
  Effect.map(Effect.flip(Effect.sandbox(Layer.build(layer))), Cause.pretty).pipe(
    Effect.provide(Logger.layer([]))
  )

describe("in process", () => {
  const start = startWith("process")
  for (const [name, check] of Object.entries(checks))
    simulated(name, () => inProcess(Effect.flatMap(start, check)))

  simulated("[TH4] an interrupted handler that ends keeps its thread", () =>
    Effect.gen(function* () {
      const { act, client, logged } = yield* start
      yield* Effect.flip(client.call(Act, "wait", { timeout: 500 }))
      yield* logged("cleaned up")
      assert.equal((yield* act("nothing")).calls, 2)
    }).pipe(inProcess)
  )

  simulated("[TH2] the services of a pool wait in admission, and take turns", () =>
    Effect.gen(function* () {
      const { act, client, logged } = yield* start
      yield* act("nothing")
      const naps = yield* Effect.forkChild(
        Effect.replicateEffect(act("nap"), 10, { concurrency: 10 })
      )
      yield* logged("message=started")
      const halved = yield* Effect.forkChild(client.call(Halve, 2))
      const stats = Effect.map(client.call(ThreadStats, undefined), ([pool]) => pool!)
      assert.deepInclude(yield* Effect.delay(stats, 30), { threads: 1, busy: 1, queued: 10 })
      assert.deepInclude(yield* Effect.andThen(Fiber.join(halved), stats), { busy: 1, queued: 8 })
      assert.deepInclude(yield* Effect.andThen(Fiber.join(naps), stats), { busy: 0, queued: 0 })
    }).pipe(inProcess)
  )

  simulated("[TH6] a missing handler is an error at startup", () =>
    Effect.map(inProcess(startupError(Handlers.withoutHandler)), (text) =>
      assert.include(text, "a thread for Act, Halve could not start: Halve has no handler")
    )
  )
})

it.each([
  [[Mutation.make("Pay", {})], {}, /Pay cannot run on a thread: a mutation needs the database/],
  [
    [Service.make("Sum", { payload: Service.input(Schema.Int) })],
    {},
    /it takes a stream or a file/
  ],
  [Halve, {}, /a list of services/],
  [[Halve], { threads: 1.5 }, /a whole number from 1/],
  [[Halve], { isolation: "processes" }, /"process"/],
  [[Halve], { resultLimit: 64 }, /at least 1 MiB/],
  [[Halve], { maxThreads: 2 }, /did you mean "threads"/],
  [[Halve], { memoryLimit: 512 }, /at least 64 MiB, such as "512 MiB"/]
])("[TH6] rejects arguments that cannot work (%#)", (services, options, expected) =>
  assert.throws(
    () => Threads.layer(import.meta.url, services as never, Layer.empty as never, options as never),
    expected
  )
)

simulated("warns if threadsMin exceeds threads", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.map(Logger.formatSimple, (line) => lines.push(line))])
    for (const options of [{ threads: 3 }, {}, { threads: 2 }]) {
      const pool = Threads.layer(import.meta.url, [Halve], Halve.toLayer(Effect.succeed), {
        ...options,
        threadsMin: 3
      })
      yield* Layer.build(Layer.provide(pool, logger))
    }
    assert.lengthOf(lines, 1)
    assert.include(lines[0], "threadsMin is 3, but threads limits the pool to 2")
  }).pipe(inProcess)
)

describe.each(["process", "thread"] as const)("in a real %s", { tags: "long" }, (isolation) => {
  const start = startWith(isolation)

  it.live("[TH1] [TH3] [TH6] [TH7] all of that holds too, and 16 MB pass both ways", () =>
    Effect.gen(function* () {
      const node = yield* start
      const { priority, threadId } = yield* node.act("nothing")
      assert.isAbove(threadId, 0)
      if (process.platform === "linux") assert.isAbove(priority, 0)
      const bytes = new Uint8Array(16_000_000).fill(1, 0, 5_000_001)
      assert.equal(
        Buffer.compare(yield* node.client.call(Reverse, bytes, patiently), bytes.toReversed()),
        0
      )
      for (const check of Object.values(checks)) yield* check(node)
    })
  )

  it.live("[TH4] interruption and the deadline stop an endless loop", () =>
    Effect.gen(function* () {
      const { act, client, logged } = yield* start
      yield* Effect.raceFirst(act("loop"), logged("message=started"))
      yield* logged("is replaced, because its call was cancelled or timed out")
      assert.equal((yield* act("nothing")).calls, 1)
      assert.equal(
        (yield* Effect.flip(client.call(Act, "loop", { timeout: 1000 })))._tag,
        "DeadlineExceeded"
      )
      assert.equal((yield* act("nothing")).calls, 1)
    })
  )

  it.live(
    "[TH5] [TH11] a failed thread fails one call, which is not retried, and is replaced",
    () =>
      Effect.gen(function* () {
        const { act, client, log } = yield* start
        yield* act("garbage")
        const failures = {
          exit: "its thread exited with status 3",
          reject: "its thread crashed with an uncaught exception or an unhandled rejection",
          growArray: "its thread ran out of memory: its memoryLimit is 128 MiB",
          growBuffers: "its thread ran out of memory: its memoryLimit is 128 MiB"
        }
        for (const [action, expected] of Object.entries(failures)) {
          const [error] = yield* Effect.all([Effect.flip(act(action)), act("nothing")], {
            concurrency: 2
          })
          assert.include(error.message, expected)
        }
        assert.match(log(), /last words[^]*nobody awaits this/)
        assert.deepInclude((yield* client.call(ThreadStats, undefined))[0], {
          replaced: 4,
          busy: 0
        })
      })
  )
})

describe("at startup", { tags: "long" }, () => {
  it.live("[TH6] a module that cannot serve is an error at startup", () =>
    Effect.gen(function* () {
      assert.match(
        yield* startupError(Handlers.withoutModel),
        /could not start: model\.bin is missing[^]*handlers\.ts/
      )
      assert.include(yield* startupError(Handlers.inFunction()), "not inside a function")
      for (const [module, expected] of [
        ["./missing.ts", "does not exist; pass import.meta.url"],
        [process.argv[1]!, "is the main program"]
      ] as const)
        assert.include(
          yield* startupError(Threads.layer(module, [Halve], Halve.toLayer(Effect.succeed))),
          expected
        )
    })
  )
})
