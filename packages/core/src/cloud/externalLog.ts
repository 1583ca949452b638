/**
 * Runs a node on an external engine (`LogEngine`): other servers keep the log, so the node has no Raft state.
 * Provides the engine's log, and a `LogMember` that is never a voter: the engine decides which node leads.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Options as DatabaseOptions } from "@distri/database/node/Database"
import { consumers } from "@distri/features/topics/storage"
import * as LeaderChanges from "@distri/log/protocol/LeaderChanges"
import { type EngineLayer, EngineNode, LogEngine } from "@distri/log/protocol/LogEngine"
import { LogMember, type LogStatus } from "@distri/log/protocol/LogMember"
import { LogBarrier } from "@distri/log/protocol/LogServices"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { scanMaxDefault } from "@distri/store/state/Base"
import {
  boundsCollection,
  declarationsCollection,
  triggersCollection
} from "@distri/database/node/replica/systemCollections"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import type { Address } from "@distri/rpc/transport/Address"
import { denyListCollection } from "@distri/features/admin/services/AccessServices"
import { callNode } from "@distri/features/node/NodeCall"
import { dieWithAdvice } from "@distri/features/node/dieWithAdvice"
import { isSchedule } from "@distri/features/backup/options"
import * as Tallies from "@distri/features/limits/tallies"

export const layer = <E>(engine: EngineLayer<E>, self: EngineNode["Service"], options: Options) =>
  Layer.effectContext(Effect.andThen(refuseUnsupported(options), make)).pipe(
    Layer.provide(engine),
    Layer.provide(
      Layer.succeed(EngineNode, {
        ...self,
        resident,
        mayLead: options.voter !== false,
        scanMax: Math.max(options.databaseLimits?.maxScanned ?? 0, scanMaxDefault)
      })
    )
  )

interface Options {
  readonly backup?: unknown
  readonly voter?: boolean | undefined
  readonly databaseLimits?: Pick<DatabaseOptions, "maxResultBytes" | "maxScanned"> | undefined
}

const refuse = (issue: string) =>
  Effect.die(new Error(`a node cannot run with these options: ${issue}; leave it out`))

/** Stops the start if an option cannot take effect, because the engine keeps the documents (PG19). */
const refuseUnsupported = Effect.fnUntraced(function* ({ backup, databaseLimits }: Options) {
  const { documents, info } = (yield* LogEngine).log
  if (documents === undefined) return
  if (isSchedule(backup) && backup.continuous)
    return yield* dieWithAdvice(
      `backup.continuous cannot back up each write on ${info.engine}, so only the scheduled backups would exist. Archive the server's write-ahead log instead, and turn the option off; for an application that runs on both engines, write continuous: !process.env.DISTRI_ENGINE`
    )
  if (databaseLimits?.maxResultBytes !== undefined)
    return yield* refuse(
      `databaseLimits.maxResultBytes limits results in memory, but ${info.engine} keeps them`
    )
})

/** A node reads these without waiting. */
const resident = [
  denyListCollection,
  consumers,
  Tallies.collection,
  boundsCollection,
  declarationsCollection,
  triggersCollection
]

/** How long an unresponsive seed or leader can delay the start. */
const replyTimeout = "2 seconds"
const seedsCheckedMax = 7
const leaderCheckIntervalMs = 750

/** An engine tells who leads, but not why the one before has stopped. */
const leaderNoter = (record: (event: LeaderChanges.Elected) => void, engine: string) => {
  const reason = `gave up leadership at ${engine}, or did not renew it in time`
  let from: string | undefined
  return (to: string, term: number) => {
    if (from !== undefined && from !== to)
      record({ _tag: "Elected", term, from, to, leaderlessMs: 0, cause: "unknown", reason })
    from = to
  }
}

const make = Effect.gen(function* () {
  const { log, resign, servers, setAside, status } = yield* LogEngine
  const { address } = yield* EngineNode
  const pool = yield* ConnectionPool
  const { changes, record } = yield* LeaderChanges.make
  const noteLeader = leaderNoter(record, log.info.engine)

  // The engine names the leader, and the leader knows all nodes. So a node needs no seeds.
  const connectToLeader = Effect.flatMap(status, ({ leader, term }) => {
    if (leader !== undefined) noteLeader(leader.node, term)
    return leader === undefined || leader.address === address
      ? Effect.void
      : pool.connect(leader.address).pipe(Effect.timeout(replyTimeout), Effect.ignore)
  })
  yield* requireSameLog(log, pool)
  yield* Effect.forkScoped(
    Effect.forever(Effect.andThen(coarseSleep(leaderCheckIntervalMs), connectToLeader))
  )

  const warnOfEmbeddedNode = yield* Effect.cachedWithTTL(
    Effect.logWarning(
      `a node without the option engine tries to join this cloud, whose log is on ${log.info.engine}; give every node the same engine`
    ),
    "1 minute"
  )
  const member = LogMember.of({
    local: log,
    servers,
    leaderChanges: changes,
    status: Effect.zipWith(status, log.leads, ({ leader, ...rest }, leads): LogStatus => ({
      ...rest,
      role: leads ? "leader" : "replica",
      leader: leader?.node,
      voters: [],
      learners: [],
      retainedBytes: 0
    })),
    // The node has no role to wait for. It only tries to reach the leader before it reports ready.
    awaitRole: connectToLeader,
    transferLeadership: resign,
    setAside,
    // Only a node with the embedded engine calls `join`. It gets no reply, because any reply would let it
    // bootstrap a second cloud.
    join: () => Effect.andThen(warnOfEmbeddedNode, Effect.never),
    receive: () => undefined,
    recordSnapshotProgress: () => {},
    unreachableSeeds: () => [],
    awaitIsolated: Effect.never,
    leave: Effect.void,
    leaveForShutdown: Effect.void,
    remove: () => Effect.void
  })
  return Context.make(ReplicatedLog, log).pipe(Context.add(LogMember, member))
})

/**
 * Stops the start if a seed follows another log: clients would see two databases as one cloud (JS7). Ignores
 * a seed that fails or does not reply in time.
 */
const requireSameLog = Effect.fnUntraced(function* (
  { barrier, documents, identity, info }: ReplicatedLog["Service"],
  pool: ConnectionPool["Service"]
) {
  const ownLogId = yield* Effect.orDie(identity)
  const differs = Effect.fnUntraced(function* (address: Address) {
    const ask = callNode(pool.connect(address))(LogBarrier, { cluster: info.cluster })
    if (documents === undefined) return (yield* ask).log !== ownLogId
    // A copy of the documents has the same log id, but its versions are far from those of the original (PG62).
    const [before, { index, log }, after] = yield* Effect.all([barrier, ask, barrier])
    return log !== ownLogId || index < before || index > after
  }, Effect.timeout(replyTimeout))
  const mismatched = yield* Effect.filter(
    Array.from(yield* pool.addresses).slice(0, seedsCheckedMax),
    (address) => Effect.orElseSucceed(differs(address), () => false),
    { concurrency: "unbounded" }
  )
  if (mismatched.length > 0)
    return yield* Effect.die(
      new Error(
        `the cloud at ${mismatched.join(", ")} follows another log than this node's engine. A cloud cannot change its engine node by node: stop all old nodes before you start the new ones, once "distri engine move" or "distri engine copy" has moved the data. A node on a copy of the data must have no seeds in the original`
      )
    )
})
