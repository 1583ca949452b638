/** `pnpm check retention`: see `--help`. It needs `node --expose-gc`. */
import { Client, CloudNode, SummarizeWork } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Array, Clock, Console, Context, Cron, Effect, Layer, References, Schema } from "effect"
import { ClusterCron } from "effect/cluster"
import { Command } from "effect/cli"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import * as FreePorts from "../../harness/FreePorts.ts"
import { failCommand, run } from "../../cli/src/terminal/Program.ts"
import { ClusterDistri } from "../src/index.ts"
import { countFlag } from "./flags.ts"
import { Ledger, readSteps, step } from "./ledger.ts"

const mebibyte = 1024 * 1024
const bytesMax = 32 * mebibyte
const sampleCount = 60
/** The heap may grow by this much for each node. Over 100,000 runs, that is a leak of 84 bytes a run. */
const marginBytes = 8 * mebibyte
/** The database keeps its last 100,000 changes for watchers. They must fill up within the first third. */
const runsToJudgeHeap = 36_000

const byNumber = {
  payload: { number: Schema.Int },
  idempotencyKey: ({ number }: { number: number }) => `${number}`
}
const Count = Workflow.make("Count", { ...byNumber, success: Schema.Int })
const Sleeper = Workflow.make("Sleeper", { ...byNumber, success: Schema.String })
const Alarm = DurableDeferred.make("alarm", { success: Schema.String })

/** Counted in memory, so that the check itself stores nothing for a run. */
const counts = { runs: 0, steps: 0, ticks: 0 }

const increment = (name: string, number: number) =>
  Activity.make({
    name,
    success: Schema.Int,
    execute: Effect.sync(() => (counts.steps++, number + 1))
  })

const Program = Layer.mergeAll(
  Count.toLayer(({ number }) =>
    increment("first", number).pipe(
      Effect.flatMap((next) => increment("second", next)),
      Effect.flatMap((next) => increment("third", next))
    )
  ),
  Sleeper.toLayer(
    Effect.fnUntraced(function* () {
      yield* step("sleeper", "before")
      const greeting = yield* DurableDeferred.await(Alarm)
      yield* step("sleeper", "after")
      return greeting
    })
  ),
  ClusterCron.make({
    name: "Tick",
    cron: Cron.parseUnsafe("* * * * * *", "UTC"),
    execute: Effect.sync(() => void counts.ticks++)
  })
)

const startNode = (listen: string, seeds: ReadonlyArray<string>, keepSeconds: number) =>
  Layer.fresh(Program).pipe(
    Layer.provideMerge(ClusterDistri.layer({ bytesMax, keepFinished: keepSeconds * 1000 })),
    Layer.provide(
      CloudNode.layer(RpcGroup.make(), { listen, seeds, data: ":memory:", collections: [Ledger] })
    ),
    Layer.build
  )

const inMebibytes = (bytes: number) => `${(bytes / mebibyte).toFixed(1)} MiB`
const median = (all: ReadonlyArray<number>) => all.toSorted((a, b) => a - b)[all.length >> 1]!

/** Prints the progress, and returns the live heap with the buffers outside it. */
const sample = Effect.fnUntraced(function* (startMs: number) {
  const { space } = yield* (yield* Client).call(SummarizeWork, undefined)
  const seconds = ((yield* Clock.currentTimeMillis) - startMs) / 1000
  gc!()
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  yield* Console.log(
    `${counts.runs} runs and ${counts.ticks} cron runs in ${Math.round(seconds)} s (${Math.round(counts.runs / seconds)} a second); store ${inMebibytes(space.bytes)}; heap ${inMebibytes(heapUsed)}; buffers ${inMebibytes(arrayBuffers)}`
  )
  return heapUsed + arrayBuffers
})

/** A run that is refused fails the check. */
const runAll = Effect.fnUntraced(function* (runs: number, inFlight: number, startMs: number) {
  const heaps: Array<number> = []
  const every = Math.ceil(runs / sampleCount)
  let started = 0
  const driver = Effect.gen(function* () {
    while (started < runs) {
      const number = started++
      const result = yield* Count.execute({ number })
      if (result !== number + 3) yield* failCommand(`run ${number} has returned ${result}`)
      if (++counts.runs % every === 0) heaps.push(yield* sample(startMs))
    }
  })
  yield* Effect.replicateEffect(driver, inFlight, { concurrency: "unbounded", discard: true })
  return heaps
})

const flags = {
  runs: countFlag("runs", "Workflows to run", 300_000),
  nodes: countFlag("nodes", "Nodes, all in this process and in memory", 1),
  inFlight: countFlag("in-flight", "Runs at a time", 64),
  keep: countFlag("keep", "keepFinished, in seconds", 5)
}

const check = Effect.fnUntraced(function* (options: Record<keyof typeof flags, number>) {
  const { inFlight, keep, nodes, runs } = options
  const seeds = yield* FreePorts.find(nodes)
  const [first] = yield* Effect.forEach(seeds, (listen) => startNode(listen, seeds, keep), {
    concurrency: "unbounded"
  })
  const services = Context.merge(first!, yield* Layer.build(Client.layer({ seeds })))
  yield* Effect.gen(function* () {
    const executionId = yield* Sleeper.execute({ number: 0 }, { discard: true })
    // The client connects before the load, with which it shares this thread.
    yield* (yield* Client).call(SummarizeWork, undefined)
    const startMs = yield* Clock.currentTimeMillis
    const heaps = yield* runAll(runs, inFlight, startMs)
    const seconds = Math.floor(((yield* Clock.currentTimeMillis) - startMs) / 1000)
    yield* Console.log(
      `${runs} runs have ended right, with ${counts.steps} steps; none was refused`
    )
    if (counts.steps < 3 * runs) yield* failCommand("steps are missing")
    // A cron run that is late skips the seconds that have passed.
    if (counts.ticks < seconds / 2) yield* failCommand(`${counts.ticks} cron runs in ${seconds} s`)

    const token = DurableDeferred.tokenFromExecutionId(Alarm, { workflow: Sleeper, executionId })
    yield* DurableDeferred.succeed(Alarm, { token, value: "good morning" })
    const greeting = yield* Effect.timeoutOrElse(Sleeper.execute({ number: 0 }), {
      duration: "20 seconds",
      orElse: () => failCommand("the run that slept has not woken")
    })
    const outcome = `"${greeting}", with the steps ${(yield* readSteps)["sleeper"]}`
    yield* Console.log(`the run that slept through all of it has returned ${outcome}`)
    if (outcome !== `"good morning", with the steps after,before`)
      yield* failCommand("the run that slept has ended wrong")

    const [, middle = 0, last = 0] = Array.split(heaps, 3).map(median)
    const growth = `from ${inMebibytes(middle)} in the middle third to ${inMebibytes(last)} in the last`
    yield* Console.log(
      `heap and buffers went ${growth} (medians); they may grow by ${inMebibytes(nodes * marginBytes)}`
    )
    if (runs < runsToJudgeHeap)
      yield* Console.log(`the heap is not judged: that takes ${runsToJudgeHeap} runs or more`)
    else if (last - middle > nodes * marginBytes) yield* failCommand("the heap is not level")
  }).pipe(Effect.provideContext(services))
})

run(
  Command.make("pnpm check retention", flags, (options) =>
    check(options).pipe(
      Effect.scoped,
      Effect.provide(DistriNode.layer),
      Effect.provideService(References.TracerEnabled, false)
    )
  ).pipe(
    Command.withDescription(
      "Runs workflows of three steps and a cron job in a store of 32 MiB. None may be refused, and the heap must be level"
    )
  )
)
