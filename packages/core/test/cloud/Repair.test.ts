/** A replica that differs is found, and repairs itself. */
import { assert } from "@effect/vitest"
import {
  Context,
  Effect,
  Exit,
  Layer,
  Logger,
  Metric,
  Option,
  Schedule,
  Schema,
  Scope,
  Stream
} from "effect"
import { RpcGroup } from "effect/rpc"
import { TakeBackup } from "@distri/features/backup/BackupService"
import { render } from "@distri/features/monitoring/Stats"
import { Database } from "@distri/database/node/Database"
import { encode } from "@distri/database/node/replica/snapshots"
import { LogMember } from "@distri/log/protocol/LogMember"
import { Disk } from "@distri/log/storage/Disk"
import * as Prometheus from "@distri/features/monitoring/Prometheus"
import { ReplicaStats } from "../../../features/src/monitoring/StatusServices.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { type Damage, damages, Tasks, victim } from "../../../harness/damage.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { Simulator } from "../../src/cloud/Simulator.ts"
import { CloudNode, db, Query } from "../../src/index.ts"

class Ids extends Query.make("Ids", { success: Schema.Array(Schema.String) }) {}
const ids = Ids.toLayer(function* () {
  return (yield* db(Tasks).find({})).map(({ _id }) => _id)
})

const Isolated = Layer.merge(
  Base,
  Layer.sync(Metric.MetricRegistry, () => new Map())
)

const test = (name: string, body: () => Effect.fn.Return<void, unknown, any>) =>
  simulated(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Isolated)) as never)

const until = (what: string, holds: () => boolean, seconds = 60) =>
  Effect.repeat(Effect.sync(holds), { until: (is) => is, schedule: Schedule.spaced(20) }).pipe(
    Effect.timeoutOrElse({ duration: seconds * 1000, orElse: () => Effect.die(`not ${what}`) })
  )

/** Nodes with data folders, which hold `victim`. */
const startCloud = Effect.fnUntraced(function* (size: number, options?: Partial<CloudNodeOptions>) {
  const scopes = yield* Scope.fork(yield* Effect.scope, "parallel")
  const ports = Array.from({ length: size }, (_, at) => at + 1)
  const disks = ports.map(() => new DiskImage())
  const errors: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => {
    if (logLevel === "Error" || logLevel === "Fatal") errors.push(String(message))
  })
  const start = Effect.fnUntraced(function* (port: number) {
    const scope = yield* Scope.fork(scopes)
    const facts: Simulator = {}
    const context = yield* CloudNode.layer(RpcGroup.make(Ids), {
      listen: address(port),
      seeds: ports.map(address),
      data: "data",
      drainTimeout: 0,
      leaveOnStop: false,
      collections: [Tasks],
      ...options,
      log: { segmentBytes: 65_536, ...options?.log }
    }).pipe(
      Layer.provide([ids, Layer.succeed(Disk, SimDisk.make(disks[port - 1]!))]),
      Layer.provide([Logger.layer([logger]), Layer.succeed(Simulator, facts)]),
      Layer.buildWithScope(scope)
    )
    const database = Context.get(context, Database)
    const { host, integrity } = database as Required<typeof database>
    const member = Context.getUnsafe(facts.context!, LogMember)
    const isDamaged = () => integrity.status().state === "damaged"
    return {
      port,
      database,
      member,
      status: integrity.status,
      stats: Context.get(context, CloudNode).stats,
      stop: Scope.close(scope, Exit.void),
      damage: (kind: Damage) => damages[kind](host.current()),
      found: until("found", isDamaged),
      repaired: (times = 1) => until("repaired", () => integrity.status().repairs === times),
      writeSnapshot: Effect.andThen(integrity.writeSnapshot, Effect.sleep("1 second")),
      byIndex: Effect.map(
        database.documents.read({ collection: "tasks", filter: { owner: "a" } }),
        ({ found }) => found.map(({ document }) => document)
      )
    }
  })
  const nodes = yield* Effect.forEach(ports, start, { concurrency: "unbounded" })
  const client = yield* startClient(ports, size)
  yield* client.collection(Tasks).add(victim)
  yield* Effect.sleep("1 second")
  const { leader: name } = yield* nodes[0]!.stats
  const leader = nodes.find(({ port }) => address(port) === name)!
  const followers = nodes.filter((node) => node !== leader)
  return { client, errors, followers, leader, nodes, start }
})

type Cloud = Effect.Success<ReturnType<typeof startCloud>>

/** Returns the ids that are acknowledged. */
const keepWriting = Effect.fnUntraced(function* ({ client }: Cloud) {
  const written: Array<string> = []
  const write = Effect.suspend(() => {
    const _id = `${written.length}`
    const added = client.collection(Tasks).add({ ...victim, _id, owner: "b" })
    return Effect.map(Effect.orDie(added), () => written.push(_id))
  })
  const fiber = yield* Effect.forkScoped(Effect.repeat(write, Schedule.spaced(700)))
  return () => {
    assert.isUndefined(fiber.pollUnsafe())
    return [...written]
  }
})

const repairUnderWrites = (role: "leader" | "follower", kind: Damage) =>
  function* () {
    const cloud = yield* startCloud(3)
    const acknowledged = yield* keepWriting(cloud)
    const node = role === "leader" ? cloud.leader : cloud.followers[0]!
    node.damage(kind)
    yield* node.repaired()
    yield* Effect.sleep("3 seconds")
    assert.lengthOf(cloud.errors, 1)
    assert.include(cloud.errors[0], "the replica of this node differs")
    assert.deepInclude(yield* node.stats, { state: "ready", outages: 1, role: "voter" })
    for (const each of cloud.nodes) {
      assert.deepEqual(yield* each.byIndex, [victim])
      const written = acknowledged()
      assert.notInclude(yield* each.database.getAll("tasks", written), null)
      assert.strictEqual(each.status().alarms, each === node ? 1 : 0)
    }
  }

long(test)(
  "[DB50] [DB52] a follower's document is repaired",
  repairUnderWrites("follower", "document")
)
test("[DB51] [DB52] a leader that differs is repaired", repairUnderWrites("leader", "write"))
long(test)("[DB50] a follower's index is repaired", repairUnderWrites("follower", "index"))
long(test)("[DB50] a leader's document is repaired", repairUnderWrites("leader", "document"))
long(test)("[DB51] a follower that differs is repaired", repairUnderWrites("follower", "write"))

test("[DB50] a snapshot's audit replaces the next pass, and no later one", function* () {
  const { leader: node } = yield* startCloud(1)
  yield* Effect.sleep("10 seconds")
  yield* node.writeSnapshot
  node.damage("document")
  yield* Effect.sleep("13 seconds")
  assert.equal(node.status().state, "ok")
  yield* Effect.sleep("4 seconds")
  assert.equal(node.status().state, "damaged")
})

test("[DB54] a repair replaces the stored snapshot, also in an idle cloud", function* () {
  const { followers, start } = yield* startCloud(3)
  const node = followers[0]!
  node.damage("write")
  // An entry makes the version of the state that of the extra write.
  yield* node.database.documents.execute({ _tag: "CreateCollection", collection: "other" })
  yield* node.writeSnapshot
  yield* node.stop
  const restarted = yield* start(node.port)
  assert.isEmpty(yield* restarted.byIndex)
  yield* restarted.repaired()
  yield* restarted.stop
  const again = yield* start(node.port)
  assert.deepEqual(yield* again.byIndex, [victim])
})

test("[DB52] [DB54] damage reaches no snapshot, backup or reader, and a restart cures one node", function* () {
  const { client, errors, leader: node, start } = yield* startCloud(1)
  const { documents } = node.database
  yield* node.writeSnapshot
  const { snapshots } = node.member.local
  const sound = Option.getOrThrow(yield* snapshots.latest)
  yield* client.collection(Tasks).add({ ...victim, _id: "later", owner: "b" })
  node.damage("document")
  yield* node.writeSnapshot

  const stats = yield* node.stats
  assert.deepInclude(stats, { state: "catchingUp", digest: "damaged" })
  assert.include(render(stats), "DB Replica")
  const at = { node: address(1), timeout: 500 }
  const refused: ReadonlyArray<Effect.Effect<unknown, { readonly _tag: string }>> = [
    ...(["linearizable", "session", "bounded", "local"] as const).map((consistency) =>
      documents.get("tasks", victim._id, { consistency })
    ),
    documents.execute({ _tag: "CreateCollection", collection: "other" }),
    snapshots.latest,
    Stream.runDrain(snapshots.read(sound)),
    Stream.runDrain(client.stream(TakeBackup, {}, at)),
    Stream.runDrain(client.stream(TakeBackup, { local: true }, at))
  ]
  for (const each of refused) assert.strictEqual((yield* Effect.flip(each))._tag, "Unavailable")
  yield* until("advised", () => errors.length === 2)
  assert.match(errors[0]!, /"tasks", the document "victim" has changed/)
  assert.include((yield* client.call(ReplicaStats, undefined, at))!.advice, "restart this node")

  yield* node.stop
  const restarted = yield* start(1)
  assert.deepEqual(yield* restarted.byIndex, [victim])
  assert.strictEqual(yield* restarted.database.documents.count("tasks"), 2)
})

test("[DB54] a backup of a damaged state fails, before the audit has found it", function* () {
  const { leader: node } = yield* startCloud(1)
  node.damage("index")
  assert.strictEqual((yield* Effect.flip(Stream.runDrain(node.database.backup))).reason, "Behind")
  assert.strictEqual(node.status().state, "damaged")
})

test("[DB53] [OB11] of two nodes, neither is overwritten, until one finds its own damage", function* () {
  const { client, errors, followers, leader, nodes } = yield* startCloud(2)
  leader.damage("write")
  yield* until("disputed", () => nodes.every(({ status }) => status().state === "disputed"))
  assert.lengthOf(errors, 2)
  for (const error of errors) assert.match(error, /no majority agrees.*distri backup/)
  assert.lengthOf((yield* Prometheus.text).match(/^distri_database_differs.* 1$/gm)!, 2)
  assert.isEmpty(yield* leader.byIndex)
  assert.deepEqual(yield* followers[0]!.byIndex, [victim])

  yield* client.collection(Tasks).add({ ...victim, _id: "later" })
  leader.damage("index")
  yield* leader.repaired()
  assert.lengthOf(yield* leader.byIndex, 2)
  yield* until("settled", () => nodes.every(({ status }) => status().state === "ok"), 10)
  const metrics = yield* Prometheus.text
  assert.lengthOf(metrics.match(/^distri_database_differs.* 0$/gm)!, 2)
  assert.lengthOf(metrics.match(/^distri_database_repairs_total.* 1$/gm)!, 1)
})

long(test)(
  "[DB54] a node whose stored snapshot is of a damaged state takes a new one",
  function* () {
    const { errors, followers, start } = yield* startCloud(3)
    const node = followers[0]!
    node.damage("document")
    // As release 0.1.0 writes it: without an audit.
    const state = node.database.host!.current()
    yield* node.member.local.snapshots.write(state.index, encode(state, "distri"))
    yield* node.stop
    const restarted = yield* start(node.port)
    assert.strictEqual(restarted.status().repairs, 1)
    assert.deepEqual(yield* restarted.byIndex, [victim])
    assert.match(errors.join(), /its snapshot was written from a damaged state/)
  }
)

long(test)("[DB52] a node whose log has filled up meanwhile is repaired", function* () {
  const { client, followers } = yield* startCloud(3, { log: { retainedMaxBytes: 40_000 } })
  const node = followers[0]!
  for (const times of [1, 2, 3]) {
    node.damage("write")
    yield* node.repaired(times)
  }
  node.damage("write")
  yield* node.found
  // More than the node's log takes, and too few for the leader to send it a snapshot.
  for (let n = 0; n < 115; n += 1)
    yield* client.collection(Tasks).add({ ...victim, _id: `${n}`, owner: "b".repeat(500) + n })
  yield* Effect.sleep("30 seconds")
  yield* node.repaired(4)
  yield* client.collection(Tasks).add({ ...victim, _id: "later" })
  assert.strictEqual(yield* node.database.documents.count("tasks"), 117)
})

long(test)("[DB55] repairs that repeat wait longer, and live queries move meanwhile", function* () {
  const { client, errors, followers, leader } = yield* startCloud(3)
  const node = followers[0]!
  for (const times of [1, 2, 3]) {
    node.damage("write")
    yield* node.repaired(times)
  }
  yield* Effect.sleep("2 seconds")
  const near = yield* startClient([node.port], 1)
  let shown: ReadonlyArray<string> = []
  const show = ({ value }: Query.Result<typeof shown>) => Effect.sync(() => (shown = value))
  yield* Effect.forkScoped(Stream.runForEach(near.live!(Ids, undefined), show))
  yield* until("shown", () => shown.length === 1)
  node.damage("write")
  yield* node.found
  yield* client.collection(Tasks).add({ ...victim, _id: "later" })
  yield* until("moved", () => shown.join() === "later,victim", 10)
  assert.deepEqual(yield* near.call(Ids, undefined), ["later", "victim"])
  assert.match(errors.at(-1)!, /repaired 3 times in six hours, so it waits for 1 min/)

  // The damaged node still stores entries: it is part of the majority.
  yield* followers[1]!.stop
  yield* client.collection(Tasks).add({ ...victim, _id: "last" })
  assert.strictEqual(node.status().state, "damaged")
  yield* Effect.sleep("30 seconds")
  yield* node.repaired(4)
  assert.deepEqual(yield* node.byIndex, yield* leader.byIndex)
})

long(test)(
  "[DB52] a node without a vote is repaired, and so is one without a folder",
  function* () {
    const { nodes } = yield* startCloud(4, {
      data: undefined,
      log: { membership: { votersMax: 3 } }
    })
    for (const node of nodes) {
      node.damage("write")
      yield* node.repaired()
      assert.deepEqual(yield* node.byIndex, [victim])
    }
    const roles = yield* Effect.forEach(nodes, ({ stats }) => Effect.map(stats, ({ role }) => role))
    assert.include(roles, "replica")
  }
)

long(test)("[DB51] an idle cloud writes nothing, and raises no alarm", function* () {
  const { errors, leader } = yield* startCloud(3)
  const before = yield* leader.database.version
  yield* Effect.sleep("1 minute")
  assert.strictEqual(yield* leader.database.version, before)
  assert.isEmpty(errors)
})
