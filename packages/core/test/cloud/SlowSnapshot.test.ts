/** Writes continue during a snapshot, also if it is much slower than the writers. */
import { assert } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Fiber, Layer, Logger, Metric, Option } from "effect"
import { Schedule, Schema, Scope, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { Simulator } from "../../src/cloud/Simulator.ts"
import { Database } from "@distri/database/node/Database"
import { CloudNode, Collection } from "../../src/index.ts"
import { LogMember } from "@distri/log/protocol/LogMember"
import { LogIndex } from "@distri/log/protocol/ReplicatedLog"
import { Disk } from "@distri/log/storage/Disk"
import * as Prometheus from "@distri/features/monitoring/Prometheus"

const document = Schema.Struct({ _id: Schema.String, text: Schema.String })
class Notes extends Collection.make("notes", { document, open: true }) {}

const retainedMaxBytes = 2 * 1024 * 1024
const textBytes = 2000
/** This many writes fill `retainedMaxBytes`, at most. */
const logWrites = retainedMaxBytes / textBytes
/** A tenth of the shortest snapshot here. */
const gapMaxMs = 500

const Isolated = Layer.merge(
  Base,
  Layer.sync(Metric.MetricRegistry, () => new Map())
)

const test = (name: string, body: () => Effect.fn.Return<void, unknown, any>) =>
  simulated(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Isolated)) as never)

const until = <E>(what: string, holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(holds, { until: (is) => is, schedule: Schedule.spaced(20) }).pipe(
    Effect.timeoutOrElse({ duration: "1 minute", orElse: () => Effect.die(`not ${what}`) })
  )

type Delay = (operation: string, path: string) => Effect.Effect<void>

const startCloud = Effect.fnUntraced(function* (size: number) {
  const scopes = yield* Scope.fork(yield* Effect.scope, "parallel")
  const ports = Array.from({ length: size }, (_, at) => at + 1)
  const disks = ports.map(() => new DiskImage())
  const warnings: Array<string> = []
  const logger = Logger.make(({ message }) => void warnings.push(String(message)))
  /** How long each snapshot takes on each node. */
  const slow = { ms: 0 }
  const slowRenames: Delay = (operation, path) =>
    operation === "rename" && path.includes("snapshot") ? Effect.sleep(slow.ms) : Effect.void
  const start = Effect.fnUntraced(function* (port: number, delay = slowRenames) {
    const scope = yield* Scope.fork(scopes)
    const facts: Simulator = {}
    const context = yield* CloudNode.layer(RpcGroup.make(), {
      listen: address(port),
      seeds: ports.map(address),
      data: "data",
      drainTimeout: 0,
      leaveOnStop: false,
      collections: [Notes],
      log: { segmentBytes: 65_536, retainedMaxBytes }
    }).pipe(
      Layer.provide(Layer.succeed(Disk, SimDisk.make(disks[port - 1]!, { delay }))),
      Layer.provide([Logger.layer([logger]), Layer.succeed(Simulator, facts)]),
      Layer.buildWithScope(scope)
    )
    const database = Context.get(context, Database)
    const { host, integrity } = database as Required<typeof database>
    const member = Context.getUnsafe(facts.context!, LogMember)
    const files = () => disks[port - 1]!.list("data")
    return {
      port,
      member,
      version: () => host.current().index,
      count: database.documents.count("notes"),
      stop: Scope.close(scope, Exit.void),
      /** Returns the snapshot's index. */
      beginSnapshot: Effect.suspend(() => Effect.as(integrity.writeSnapshot, host.current().index)),
      hasSnapshotAt: (index: number) =>
        Effect.sync(() => files().some((name) => name.match(`^snapshot-${index}-.*snap$`))),
      /** Whether the entry is in memory. For one that is not, the read waits for a snapshot, or fails. */
      retains: (index: number) =>
        Stream.runHead(member.local.entries(LogIndex.make(index))).pipe(
          Effect.timeoutOption(10),
          Effect.match({ onSuccess: Option.isSome, onFailure: () => false })
        )
    }
  })
  const nodes = yield* Effect.forEach(ports, (port) => start(port), { concurrency: "unbounded" })
  const client = yield* startClient(ports, size)
  yield* client.collection(Notes).add({ _id: "first", text: "" })
  yield* Effect.sleep("1 second")
  const { leader: name } = yield* nodes[0]!.member.status
  const leader = nodes.find(({ port }) => address(port) === name)!
  const followers = nodes.filter((node) => node !== leader)
  const throttled = () => warnings.filter((line) => line.includes("slows down writes"))
  return { client, followers, leader, nodes, slow, start, throttled, warnings }
})

type Cloud = Effect.Success<ReturnType<typeof startCloud>>

/** Four writers, each without a break. Returns when each write was acknowledged, from the start of this call. */
const writeWhile = Effect.fnUntraced(function* <E>(
  { client }: Cloud,
  isNeeded: (count: number) => Effect.Effect<boolean, E>
) {
  const startMs = yield* Clock.currentTimeMillis
  const atMs: Array<number> = []
  let next = 0
  const write = Effect.gen(function* () {
    while (yield* isNeeded(atMs.length)) {
      const _id = `${startMs}/${next++}`
      yield* client.collection(Notes).add({ _id, text: "x".repeat(textBytes) })
      atMs.push((yield* Clock.currentTimeMillis) - startMs)
    }
  })
  yield* Effect.all([write, write, write, write], { concurrency: "unbounded" })
  const longestGapMs = Math.max(...atMs.map((ms, at) => ms - (atMs[at - 1] ?? 0)))
  const countIn = (fromMs: number, toMs: number) =>
    atMs.filter((ms) => fromMs <= ms && ms < toMs).length
  return { count: atMs.length, countIn, longestGapMs }
})

const write = (cloud: Cloud, count: number) =>
  writeWhile(cloud, (written) => Effect.succeed(written < count))

const writeUntil = <E>(cloud: Cloud, isDone: Effect.Effect<boolean, E>) =>
  writeWhile(cloud, () => Effect.map(isDone, (is) => !is))

const throttledSeconds = (reason: string) =>
  Effect.map(Prometheus.text, (text) => {
    const pattern = `^distri_log_throttled.*"${reason}".* (\\S+)$`
    return Math.max(...Array.from(text.matchAll(new RegExp(pattern, "gm")), ([, it]) => Number(it)))
  })

test("[RL25] a few writes during a slow snapshot are not slowed", function* () {
  const cloud = yield* startCloud(1)
  cloud.slow.ms = 10_000
  yield* cloud.leader.beginSnapshot
  yield* write(cloud, logWrites / 3)
  assert.isEmpty(cloud.throttled())
  assert.strictEqual(yield* throttledSeconds("snapshot"), 0)
})

long(test)("[RL25] [RL26] a slow snapshot slows the writers gradually", function* () {
  const cloud = yield* startCloud(1)
  const { leader: node, slow, start, throttled } = cloud
  slow.ms = 12_000
  const index = yield* node.beginSnapshot
  const { count, countIn, longestGapMs } = yield* writeUntil(cloud, node.hasSnapshotAt(index))
  assert.isBelow(longestGapMs, gapMaxMs)
  // More than memory takes, and less than the bound on the disk.
  assert.isAbove(count, logWrites)
  assert.isBelow(count, 2 * logWrites)
  const rates = [0, 3000, 6000, 9000].map((fromMs) => countIn(fromMs, fromMs + 3000))
  for (const at of [1, 2, 3]) assert.isBelow(rates[at]!, rates[at - 1]!)
  assert.lengthOf(throttled(), 1)
  assert.include(throttled()[0], "its snapshot does not keep up")
  assert.isAbove(yield* throttledSeconds("snapshot"), 6)
  assert.strictEqual(yield* throttledSeconds("catchUp"), 0)

  yield* Effect.sleep(100)
  assert.isAbove((yield* write(cloud, 100)).countIn(0, 1000), 90)
  // The disk has kept the entries that memory has discarded.
  const total = yield* node.count
  yield* node.stop
  assert.strictEqual(yield* (yield* start(node.port)).count, total)
})

long(test)("[RL26] a snapshot that hangs bounds the log, and writes then resume", function* () {
  const cloud = yield* startCloud(1)
  cloud.slow.ms = 60_000
  const index = yield* cloud.leader.beginSnapshot
  const add = (at: number) =>
    cloud.client.collection(Notes).add({ _id: `${at}`, text: "x".repeat(retainedMaxBytes / 8) })
  let count = 0
  const refused = yield* Effect.flip(
    Effect.repeat(
      Effect.suspend(() => add(count++)),
      { times: 40 }
    )
  )
  assert.strictEqual(refused._tag, "Overloaded")
  assert.closeTo(count, 4 * 8, 2)
  assert.isFalse(yield* cloud.leader.hasSnapshotAt(index))
  cloud.slow.ms = 0
  yield* until("written", cloud.leader.hasSnapshotAt(index))
  yield* add(count)
})

long(test)("[RL26] followers with slow snapshots slow the writers gradually", function* () {
  const cloud = yield* startCloud(3)
  cloud.slow.ms = 12_000
  const [index] = yield* Effect.forEach(cloud.followers, (node) => node.beginSnapshot)
  const written = yield* writeUntil(cloud, cloud.followers[0]!.hasSnapshotAt(index!))
  assert.isBelow(written.longestGapMs, gapMaxMs)
  assert.isAbove(written.count, logWrites)
  assert.isBelow(written.count, 2 * logWrites)
  assert.lengthOf(cloud.throttled(), 2)
})

long(test)("[RL25] a snapshot that outlasts its leader's term and its entry is kept", function* () {
  const cloud = yield* startCloud(3)
  const { leader: node, slow, start } = cloud
  slow.ms = 15_000
  const index = yield* node.beginSnapshot
  yield* write(cloud, logWrites)
  yield* node.member.transferLeadership
  yield* write(cloud, 20)
  yield* until("written", node.hasSnapshotAt(index))
  yield* Effect.sleep("1 second")
  const total = yield* node.count
  yield* node.stop
  const restarted = yield* start(node.port)
  assert.isTrue(yield* restarted.hasSnapshotAt(index))
  assert.strictEqual(yield* restarted.count, total)
})

for (const isDuringSnapshot of [false, true])
  long(test)(
    `[RL25] [RL26] a follower catches up under load${isDuringSnapshot ? ", after a snapshot whose entries are gone" : ""}`,
    function* () {
      const cloud = yield* startCloud(3)
      const { followers, leader, slow, start, throttled } = cloud
      yield* followers[0]!.stop
      slow.ms = 5000
      if (isDuringSnapshot) yield* leader.beginSnapshot
      yield* write(cloud, logWrites)
      const behindAt = leader.version()
      const starting = yield* Effect.forkChild(start(followers[0]!.port))
      const isCaughtUp = Effect.sync(() => {
        const exit = starting.pollUnsafe()
        return exit?._tag === "Success" && exit.value.version() > leader.version() - 10
      })
      const { longestGapMs } = yield* writeUntil(cloud, isCaughtUp).pipe(
        Effect.timeout("25 seconds")
      )
      assert.isBelow(longestGapMs, gapMaxMs)
      assert.include(throttled().join(), "a node that catches up")
      assert.isAbove(yield* throttledSeconds("catchUp"), 3)
      yield* write(cloud, logWrites)
      assert.isFalse(yield* leader.retains(behindAt + 10))
    }
  )

/** Replaces one document up to ten times a second. Returns how long the writes have waited in total. */
const replaceFor = Effect.fnUntraced(function* ({ client }: Cloud, durationMs: number) {
  const endMs = (yield* Clock.currentTimeMillis) + durationMs
  let waitedMs = 0
  for (let at = 0; (yield* Clock.currentTimeMillis) < endMs; at += 1) {
    const startMs = yield* Clock.currentTimeMillis
    yield* client.collection(Notes).update("first", { set: { text: `${at}`.padEnd(40_000) } })
    waitedMs += (yield* Clock.currentTimeMillis) - startMs
    yield* Effect.sleep(100)
  }
  return waitedMs
})

for (const [what, stuckAt, stepMs] of [
  ["hangs", "rename", 150_000],
  ["crawls", "writeAt", 8000]
] as const)
  long(test)(
    `[RL26] a follower whose download ${what} slows writers only for a while`,
    function* () {
      const cloud = yield* startCloud(3)
      const { followers, leader, start, throttled, warnings } = cloud
      yield* followers[0]!.stop
      yield* write(cloud, 2 * logWrites)
      let isStuck = true
      const delay: Delay = (operation, path) =>
        isStuck && operation === stuckAt && path.includes("snapshot")
          ? Effect.sleep(stepMs)
          : Effect.void
      const starting = yield* Effect.forkChild(start(followers[0]!.port, delay))
      yield* replaceFor(cloud, 100_000)
      assert.isNotEmpty(throttled())
      assert.isBelow(yield* replaceFor(cloud, 30_000), 3000)
      assert.lengthOf(
        warnings.filter((line) => line.includes("catches up too slowly")),
        1
      )

      isStuck = false
      const follower = yield* Fiber.join(starting)
      const index = leader.version()
      yield* until(
        "caught up",
        Effect.sync(() => follower.version() >= index)
      )
    }
  )
