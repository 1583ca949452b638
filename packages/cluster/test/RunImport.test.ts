/** The import of the runs that earlier releases have stored on Effect's cluster engine. */
import { Client, CloudNode, Database, TakeBackup } from "@distri/core"
import type { Fields } from "@distri/store/value/Value"
import { assert } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Layer, Option, PrimaryKey, Stream, Struct } from "effect"
import { RunnerAddress } from "effect/cluster"
import { Disk } from "../../log/src/storage/Disk.ts"
import { replaceFile } from "../../log/src/storage/dataFolder.ts"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { DiskImage } from "../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../simulation/src/disk/SimDisk.ts"
import { Leases, Locks, Requests } from "../src/storage/collections.ts"
import { eventually } from "./cloud.ts"
import { finishAll, unfinished } from "./import/outcome.ts"
import { makeProgram } from "./import/program.ts"
import { documentsIn, leftovers, load, read, type Stored } from "./import/stored.ts"
import { approve, Order, start, steer } from "./orders.ts"
import { describeRun, failureOf, makeCloud, Notes, type Runner, untilState } from "./runners.ts"

const until = (id: string, state: string) => untilState(id, state, "Order")
const stateOf = (id: string) => Effect.map(describeRun(id, "Order"), ({ state }) => state)
const untilImported = eventually(leftovers, (count) => count === 0)

/** On PostgreSQL, in real time, the engine warns of its server's settings. */
const ownOf = (logs: ReadonlyArray<string>) =>
  logs.filter((line) => !line.includes("commits wait for no standby"))

/** A cloud that has the documents, and no runner yet. */
const cloudWith = Effect.fnUntraced(function* (
  all: ReadonlyArray<Stored>,
  setup?: Parameters<typeof makeCloud>[0]
) {
  const cloud = yield* makeCloud(setup)
  yield* cloud.run(Effect.forEach(all, load))
  return { ...cloud, ...makeProgram() }
})

/** Runs `hook` before each write that deletes requests, or adds steps on the condition that a request is unchanged. */
const beforeImports = ({ run }: Runner, hook: (text: string) => Effect.Effect<unknown>) =>
  Effect.map(run(Effect.service(Database)), ({ documents }) => {
    const { execute } = documents
    const hooked: typeof execute = (operation, ...rest) => {
      const text = JSON.stringify(operation)
      const isImport = operation._tag === "Batch" && text.includes(Requests.collection)
      return Effect.andThen(isImport ? hook(text) : Effect.void, execute(operation, ...rest))
    }
    Object.assign(documents, { execute: hooked })
  })

/** Gives all shards to a runner of another node, whose lease lasts `leaseMs`. */
const giveShardsAway = (leaseMs: number, owner = RunnerAddress.make("elsewhere", 0)) =>
  Database.use(({ documents }) =>
    documents.execute({
      _tag: "Batch",
      operations: [
        {
          _tag: "UpdateDocument",
          collection: Leases.collection,
          id: "other",
          set: {
            address: PrimaryKey.value(owner),
            runner: "",
            machineId: 0,
            isHealthy: true,
            isListed: false
          },
          currentDate: { until: leaseMs },
          upsert: true
        },
        ...[1, 2, 3].map((shard) => ({
          _tag: "AddDocument" as const,
          collection: Locks.collection,
          document: { _id: `default:${shard}`, lease: "other" }
        }))
      ]
    })
  )

/** Changes the requests whose envelope contains `text`. */
const edit = (stored: Stored, text: string, change: (request: Fields) => Fields): Stored => ({
  ...stored,
  requests: stored.requests.map((each) =>
    String(each["envelope"]).includes(text) ? { ...each, ...change(each) } : each
  )
})

onPostgres(simulated)("[WF41] [WF42] runs that sleep, wait or work go on, each step once", () =>
  Effect.gen(function* () {
    const { deploy, infos, layer, logs, run, starts } = yield* cloudWith(unfinished)
    let leftAtStart: number | undefined
    const look = Layer.effectDiscard(Effect.map(leftovers, (count) => (leftAtStart = count)))
    yield* deploy(Layer.provide(layer, Layer.orDie(look)))
    assert.equal(leftAtStart, 0)
    yield* run(finishAll(starts))
    assert.deepEqual(ownOf(logs), [])
    assert.match(infos.join(), /all stored workflow runs are converted .* 11 of them by this node/)
  })
)

simulated("[WF42] a sleep keeps its deadline", () =>
  Effect.gen(function* () {
    const { deploy, layer, run } = yield* cloudWith([read("open")])
    yield* deploy(layer)
    const { steps } = yield* run(
      Effect.andThen(until("sleep", "completed"), describeRun("sleep", "Order"))
    )
    const [before, , after] = steps.map(({ startedAt }) => startedAt.getTime())
    assert.approximately(after! - before!, 20_000, 500)
  })
)

onPostgres(simulated)("[WF42] runs that have ended keep their results, keys and steps", () =>
  Effect.gen(function* () {
    const stored = read("ended")
    const { bank, deploy, layer, run, starts } = yield* cloudWith([stored])
    yield* deploy(layer)
    const ids = ["short", "long", "failed", "died", "cancelled"]
    const exits = yield* run(Effect.forEach(ids, (id) => Effect.exit(Order.execute({ id }))))
    const [short, large, failed, died, cancelled] = exits
    assert.deepEqual([short, large], [Exit.succeed("receipt"), Exit.succeed("é".repeat(5000))])
    assert.deepEqual(Exit.findErrorOption(failed!), Option.some("no money"))
    assert.deepEqual([Exit.hasDies(died!), Exit.hasInterrupts(cancelled!)], [true, true])
    const shown = (yield* run(Effect.forEach(ids, (id) => describeRun(id, "Order")))).map(
      (each) => ({
        ...Struct.omit(each, ["stepCount"]),
        steps: each.steps.filter(({ kind }) => kind === "activity")
      })
    )
    assert.deepEqual(JSON.parse(JSON.stringify(shown)), stored.shown)
    bank.isUp = true
    yield* run(Effect.andThen(steer("retry", "failed"), until("failed", "completed")))
    assert.deepEqual(starts, ["after failed"])
  })
)

simulated("[WF42] a run that was suspended by its failure stays so until it is resumed", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* cloudWith([read("suspendedByFailure")])
    let replays = 0
    yield* deploy(Order.toLayer(() => Effect.sync(() => void replays++)))
    const executionId = yield* run(Effect.tap(start("failed"), approve("failed")))
    assert.deepEqual([yield* Effect.delay(run(stateOf("failed")), 1000), replays], ["suspended", 0])
    assert.equal(Option.getOrThrow(yield* run(Order.poll(executionId)))._tag, "Suspended")
    yield* run(Effect.andThen(Order.resume(executionId), until("failed", "completed")))
  })
)

onPostgres(simulated)(
  "[WF42] runs of unregistered workflows wait for a release that has them",
  () =>
    Effect.gen(function* () {
      const { deploy, layer, run, starts } = yield* cloudWith([read("unreadable")])
      yield* deploy(Layer.empty)
      assert.equal(yield* run(leftovers), 0)
      yield* run(Effect.all([untilState("a", "waiting"), until("short", "waiting")]))
      yield* deploy(layer)
      yield* run(Effect.all([untilState("a", "completed"), until("short", "completed")]))
      assert.sameMembers(starts, ["before short", "after short", "ship"])
    })
)

simulated("[WF42] a node without workflows imports runs that another release then finishes", () =>
  Effect.gen(function* () {
    const { deploy, layer, run, starts } = yield* cloudWith(unfinished)
    yield* Effect.andThen(deploy(Layer.empty), run(until("step", "waiting")))
    yield* Effect.andThen(deploy(layer), run(finishAll(starts)))
  })
)

simulated("[WF42] the name of a step may hold half a character", () =>
  Effect.gen(function* () {
    const stored = edit(read("crashed2"), "before poison", ({ envelope }) => ({
      envelope: String(envelope).replace("before poison", "\\ud83d")
    }))
    const { deploy, run } = yield* cloudWith([stored])
    yield* deploy(Layer.empty)
    const { steps } = yield* run(describeRun("poison", "Order"))
    assert.deepEqual(
      steps.map(({ name }) => name),
      ["\ufffd"]
    )
  })
)

for (const [crashesBefore, startsMax] of [
  [4, 0],
  [2, 3]
] as const)
  long(simulated)(`[WF42] a run that has ended ${crashesBefore} processes keeps that count`, () =>
    Effect.gen(function* () {
      const options = { sharding: { shardsPerGroup: 3, entityTerminationTimeout: 10 } }
      const stored = read(`crashed${crashesBefore}`)
      const { crash, deploy, layer, run, starts } = yield* cloudWith([stored], { options })
      const look = Effect.map(run(stateOf("poison")), (state) => state === "set-aside")
      for (let crashes = 0; ; crashes++) {
        yield* deploy(layer)
        if (yield* eventually(look, (isSetAside) => isSetAside || starts.length > crashes)) break
        yield* crash
      }
      assert.isAtMost(starts.length, startsMax)
    })
  )

simulated("[WF40] a run in a step is left to the owner of its shard, while that has a lease", () =>
  Effect.gen(function* () {
    const { deploy, layer, logs, run, starts } = yield* cloudWith(unfinished)
    yield* run(giveShardsAway(15_000))
    const starting = yield* Effect.forkChild(deploy(layer))
    yield* Effect.sleep(14_000)
    assert.isUndefined(starting.pollUnsafe())
    // Of the 11 runs, `step`, `early` and the child are in a step.
    assert.deepEqual([yield* run(documentsIn("runs")), starts], [8, []])
    assert.match(logs.join(), /waits for the conversion .* is in a step on elsewhere; wait until/)
    yield* Effect.andThen(Fiber.join(starting), run(finishAll(starts)))
  })
)

simulated("[WF40] a restarted node does not wait for its own previous lease", () =>
  Effect.gen(function* () {
    const { deploy, layer, run } = yield* cloudWith([read("open")])
    const { node } = yield* run(Effect.service(CloudNode))
    yield* run(giveShardsAway(60_000, RunnerAddress.make(node, 0)))
    yield* Effect.timeout(deploy(layer), "5 seconds")
  })
)

long(simulated)("[WF45] nodes that start together convert each run once", () =>
  Effect.gen(function* () {
    const cloud = yield* cloudWith(unfinished, { nodes: 3 })
    const { deploy, infos, layer, logs, run, runners, starts } = cloud
    // So all of them read the runs before the first has written.
    for (const runner of runners) yield* beforeImports(runner, () => Effect.sleep(500))
    yield* Effect.andThen(deploy(layer), run(finishAll(starts)))
    const counts = infos.flatMap((line) => /(\d+) of them by this node/.exec(line)?.[1] ?? [])
    assert.deepEqual([counts.length, counts.reduce((sum, each) => sum + Number(each), 0)], [3, 11])
    assert.deepEqual(logs, [])
  })
)

long(simulated)("[WF45] a crash before any write of the import loses and repeats nothing", () =>
  Effect.gen(function* () {
    const lengths: Array<number> = []
    /** Returns false if the import has fewer writes. */
    const crashBefore = Effect.fnUntraced(function* (write: number) {
      const cloud = yield* cloudWith(unfinished)
      const { crash, deploy, layer, run, starts } = cloud
      const crashed = Latch.makeUnsafe()
      let writes = 0
      yield* beforeImports(cloud, (text) => {
        lengths.push(text.length)
        return ++writes === write ? Effect.andThen(crash, crashed.open) : Effect.void
      })
      yield* Effect.raceFirst(deploy(layer), crashed.await)
      if (!crashed.isOpen()) return false
      yield* Effect.andThen(deploy(layer), run(finishAll(starts)))
      return true
    }, Effect.scoped)
    let write = 1
    while (yield* crashBefore(write)) write++
    assert.isAbove(write, 8)
    assert.isBelow(Math.max(...lengths), 150_000)
  })
)

simulated("[WF45] a timer that has outlived its run is deleted", () =>
  Effect.gen(function* () {
    const stored = read("open")
    const requests = stored.requests.filter(({ entityType }) => /Clock/.test(String(entityType)))
    const replies = stored.replies.filter((each) =>
      requests.some(({ _id }) => _id === each["request"])
    )
    const { deploy, run } = yield* cloudWith([{ ...stored, requests, replies }])
    yield* deploy(Layer.empty)
    assert.isNotEmpty(requests)
    assert.deepEqual(yield* run(Effect.all([leftovers, documentsIn("runs")])), [0, 0])
  })
)

onPostgres(simulated)("[WF45] starts, signals and cancellations that come late are merged", () =>
  Effect.gen(function* () {
    const cloud = yield* cloudWith([read("open")])
    const { deploy, layer, logs, run, starts } = cloud
    yield* deploy(layer)
    // Longer than a runner takes to mark a request that it cannot deliver.
    yield* beforeImports(cloud, () => Effect.sleep(3000))
    yield* run(Effect.andThen(load(read("late")), untilImported))
    const ids = ["signal", "early", "short", "future"]
    const results = yield* run(Effect.forEach(ids, (id) => Order.execute({ id })))
    assert.deepEqual(results, ["late", "first", "receipt", "ahead"])
    yield* run(until("writes", "cancelled"))
    const firstSteps = starts.filter((name) => name.startsWith("before"))
    assert.deepEqual([firstSteps, ownOf(logs)], [["before short", "before future"], []])
  })
)

for (const [damage, why, change] of [
  ["a request is no JSON", /the request \d+ to Workflow\/Order: SyntaxError/, { envelope: "{" }],
  ["a reply is missing", /the run \w+ of Order: the reply to .* is missing/, { lastReply: "1" }]
] as const)
  simulated(`[WF46] a runner refuses to start, and keeps the run, if ${damage}`, () =>
    Effect.gen(function* () {
      const damaged = edit(read("cancelling"), "reserve", () => change)
      const { deploy, layer, run, starts } = yield* cloudWith([damaged, read("open")])
      const failure = yield* failureOf(deploy(layer))
      assert.match(failure, /cannot be converted.*The run is unchanged/)
      assert.match(failure, why)
      const left = damaged.requests.length + damaged.replies.length
      assert.deepEqual([yield* run(leftovers), starts], [left, []])
    })
  )

simulated("[WF41] a long import logs its progress", () =>
  Effect.gen(function* () {
    const cloud = yield* cloudWith(unfinished)
    yield* beforeImports(cloud, () => Effect.sleep(4000))
    yield* cloud.deploy(Layer.empty)
    assert.match(cloud.infos.join(), /converting stored workflow runs .*: [1-9]\d* so far/)
  })
)

simulated("[WF43] a full database accepts the import", () =>
  Effect.gen(function* () {
    const { deploy, layer, run } = yield* cloudWith(unfinished, { maxBytes: 1_500_000 })
    const document = { text: "x".repeat(20_000) }
    const add = Database.use(({ documents }) =>
      documents.execute({ _tag: "AddDocument", collection: Notes.collection, document })
    )
    assert.equal((yield* run(Effect.flip(Effect.forever(add))))._tag, "DatabaseFull")
    yield* deploy(layer)
    assert.equal(yield* run(Order.execute({ id: "early" })), "first")
    assert.equal(yield* run(leftovers), 0)
  })
)

simulated("[WF47] a cloud that is restored from a backup imports its old runs", () =>
  Effect.gen(function* () {
    const takeBackup = Effect.flatMap(cloudWith(unfinished), ({ run }) =>
      run(Client.use(({ stream }) => Stream.mkUint8Array(stream(TakeBackup, {}))))
    )
    const bytes = yield* Effect.scoped(takeBackup)
    const disk = yield* Disk
    yield* disk.makeDirectory("/backups")
    yield* replaceFile({ disk, directory: "/backups" }, "shop", bytes)
    const { deploy, layer, run, starts } = yield* cloudWith([], { restore: "/backups/shop" })
    yield* Effect.andThen(deploy(layer), run(finishAll(starts)))
  }).pipe(Effect.provideService(Disk, SimDisk.make(new DiskImage())))
)
