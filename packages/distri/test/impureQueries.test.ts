/** Queries that read the platform's clock or random numbers, on a node, in a test and in a check. */
/* oxlint-disable eslint/no-restricted-globals, eslint/no-restricted-properties -- the mistakes under test */
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query
} from "@distri/core"
import { DistriNode } from "@distri/node"
import { Sim, TestCloud } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import {
  Cause,
  Clock,
  Console,
  DateTime,
  Deferred,
  Effect,
  Layer,
  Logger,
  Schema,
  Stream,
  Tracer
} from "effect"
import { RpcGroup } from "effect/rpc"
import { randomBytes, randomUUID } from "node:crypto"
import { types } from "node:util"
import { Base, startClient } from "../../harness/cloud.ts"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { warnOfImpureQueries } from "../../node/src/impureQueries.ts"

const causes: ReadonlyArray<readonly [cause: string, call: (clock: Clock.Clock) => unknown]> = [
  ["Date.now()", () => Date.now()],
  ["new Date()", () => new Date()],
  ["Date()", () => Date()],
  ["performance.now()", () => performance.now()],
  ["Math.random()", () => [1, 2].toSorted(() => Math.random() - 0.5)],
  ["crypto.randomUUID()", () => crypto.randomUUID()],
  ["crypto.getRandomValues()", () => crypto.getRandomValues(new Uint8Array(1))],
  ["crypto.randomUUID()", () => randomUUID()],
  ["crypto.randomBytes()", () => randomBytes(1)],
  ["Date.now() through effect", () => DateTime.nowUnsafe()],
  ["currentTimeMillisUnsafe()", (clock) => clock.currentTimeMillisUnsafe()]
]
const impure = causes.map((_, at) => Query.make(`Impure${at}`, {}))
const Pure = Query.make("Pure", {})
const Add = Mutation.make("Add", {})

const fields = { _id: Schema.String }
const OldNotes = Collection.make("notes", { document: Schema.Struct(fields) })
const Notes = Collection.make("notes", {
  document: Schema.Struct({
    ...fields,
    seenMs: Schema.Number.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => Date.now())))
  })
})

const tracer = Tracer.make({ span: (options) => (Math.random(), new Tracer.NativeSpan(options)) })
const stamping = Logger.layer([Logger.make(() => new Date().toISOString())])

const pure = Layer.unwrap(
  Effect.gen(function* () {
    // The query resumes this fiber synchronously, between two of its own steps.
    const started = yield* Deferred.make<void>()
    yield* Effect.forkScoped(Effect.map(Deferred.await(started), () => Date.now()))
    return Pure.toLayer(function* () {
      yield* Deferred.succeed(started, undefined)
      yield* Effect.provide(Effect.logError(new Date(0)), stamping)
      yield* db(Notes)
        .find()
        .pipe(Effect.withSpan("find"), Effect.withTracer(tracer), Effect.withTracerEnabled(true))
    })
  })
)

const handlers = Layer.mergeAll(
  pure,
  Add.toLayer(() => Effect.asVoid(db(OldNotes).add({ _id: `${Date.now()}${Math.random()}` }))),
  ...impure.map((query, at) =>
    query.toLayer(() =>
      Effect.forEach(
        [1, 2],
        () => Clock.clockWith((clock) => Effect.succeed(causes[at]![1](clock))),
        {
          concurrency: 2,
          discard: true
        }
      )
    )
  )
)
const appOf = (queries: typeof impure) => (options: CloudNodeOptions) =>
  Layer.provide(CloudNode.layer(RpcGroup.make(Add, Pure, ...queries), options), handlers)
/** The query that only measures a duration. */
const Timed = impure[causes.findIndex(([cause]) => cause === "performance.now()")]!

const assertReports = (lines: ReadonlyArray<string>) => {
  const reports = lines.filter((line) => line.includes("the query "))
  assert.sameMembers(
    [
      ...new Set(
        reports.map((line) =>
          /the query (.*) at (.*):\d+\. .* in the payload/.exec(line)?.slice(1).join(" in ")
        )
      )
    ],
    causes.map(([cause], at) => `Impure${at} calls ${cause} in ${import.meta.filename}`)
  )
}

long(simulated)(
  "[FN64] a node fails each query that reads the time or random numbers, and no other",
  () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      yield* appOf(impure)({ listen: "127.0.0.1:7401" }).pipe(
        Layer.provide(warnOfImpureQueries),
        Layer.provide(
          Logger.layer([
            Logger.make(({ cause, message }) => lines.push(`${message} ${Cause.pretty(cause)}`))
          ])
        ),
        Layer.build
      )
      const client = yield* startClient([7401])
      yield* client.call(Add, undefined)
      for (const query of [Pure, ...impure])
        for (const run of [
          Stream.runHead(client.live!(query, undefined)),
          client.call(query, undefined)
        ])
          assert.strictEqual(
            yield* Effect.isSuccess(run),
            query === Pure || query === Timed,
            query._tag
          )
      assertReports(lines)
    }).pipe(Effect.scoped, Effect.provide(Base))
)

long(it.effect)("[FN64] a check fails for such a query, and only warns of a duration", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const console = { ...globalThis.console, log: (line: string) => lines.push(line) }
    const check = (query: typeof Timed) =>
      Effect.provideService(Sim.check(appOf([query]), { seeds: 2 }), Console.Console, console)
    yield* check(Timed)
    assert.lengthOf(
      lines.filter((line) => line.includes("calls performance.now()")),
      1
    )
    const cause = yield* Effect.flip(Effect.sandbox(check(impure[0]!)))
    assert.include([Cause.pretty(cause), ...lines].join(), "the query Impure0 calls Date.now()")
  })
)

const globals = () => [Date, Date.now, Math.random, performance.now, crypto.randomUUID, randomUUID]

it.live("[FN64] a process wraps the globals only while it has a node with queries", () =>
  Effect.gen(function* () {
    const before = globals()
    const countWrapped = Effect.sync(() => {
      assert.instanceOf(new Date(), Date)
      assert.strictEqual(new Date().constructor, Date)
      assert.strictEqual(Date.UTC(1970, 0, 1, 0, 0, 1), 1000)
      assert.isFalse(types.isProxy(Date), "a proxy slows down instanceof")
      return globals().filter((each, at) => each !== before[at]).length
    })
    const node = appOf([])({ listen: "127.0.0.1:0", drainTimeout: 0, leaveOnStop: false })
    const counts = yield* Effect.all([countWrapped, Effect.provide(countWrapped, node)]).pipe(
      Effect.provide(DistriNode.layer)
    )
    assert.deepStrictEqual([counts, globals()], [[0, 6], before])
  })
)

it.live("[FN64] TestCloud fails such a query too", () =>
  Client.use((client) => Effect.flip(client.call(impure[0]!, undefined))).pipe(
    Effect.provide(TestCloud.layer(appOf(impure)))
  )
)
