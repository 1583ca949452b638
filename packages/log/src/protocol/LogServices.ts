/**
 * The internal RPC services through which other nodes use this node's log. The handlers call `LogMember`.
 *
 * Each request carries the cloud's name (`cluster`) and, once the caller knows it, the random id that the
 * log got when the cloud was bootstrapped (`log`). Replies with data carry the log id too. A node
 * therefore never mistakes the log of another cloud, or of a recreated cloud, for its own.
 *
 * The names of the services and of their fields are a wire format.
 */
import { copyToSlab } from "@distri/raft/wire/copyToSlab"
import { next as nextIndex, start as startIndex } from "@distri/store/value/LogIndex"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Service from "@distri/rpc/service/Service"
import { LogMember } from "./LogMember.ts"
import { diskStates } from "../pure/VoterHealth.ts"
import {
  Ambiguous,
  ClusterId,
  Compacted,
  Corrupt,
  entryBytes,
  LogEntry,
  LogId,
  LogIndex,
  LogRegressed,
  type ReplicatedLog,
  SnapshotRef,
  TooLarge,
  Unavailable,
  WrongCluster
} from "./ReplicatedLog.ts"

const logIdentity = { cluster: ClusterId, log: Schema.optionalKey(LogId) }
const commonErrors = [Unavailable, LogRegressed, WrongCluster] as const

/** `node/incarnation`. A node gets a new incarnation, a random id, whenever it starts with empty storage. */
const MemberId = Schema.String.check(Schema.isBetweenLength(3, 256))

/** The request of `JoinLog`. It identifies the calling node and its current incarnation. */
export const JoinRequest = Schema.Struct({
  cluster: ClusterId,
  id: MemberId,
  durability: Schema.Literals(["memory", "disk"]),
  /** If true, the caller is leaving and must not become a member. `false` withdraws an earlier `true`. */
  leaves: Schema.optionalKey(Schema.Boolean),
  /** The id of the log that the caller holds data of, if any. The caller then cannot join another log. */
  log: Schema.optionalKey(LogId)
})
export type JoinRequest = typeof JoinRequest.Type

/**
 * The reply of `JoinLog`: what the responding node knows about the log.
 *
 * - `id`, `durability`: the responder's own.
 * - `log`: absent if the responder has not joined a log yet.
 * - `holds`: whether the responder holds any data of that log. Absent means true.
 * - `leader`: the leader's node name. Absent if the responder knows no leader.
 * - `members`: the voters and learners, as far as the responder knows.
 * - `wanted`: whether the caller is a member or will become one. Only the leader sets it.
 */
export const JoinResponse = Schema.Struct({
  id: MemberId,
  durability: Schema.Literals(["memory", "disk"]),
  log: Schema.optionalKey(LogId),
  holds: Schema.optionalKey(Schema.Boolean),
  leader: Schema.optionalKey(Schema.String),
  members: Schema.Array(MemberId),
  wanted: Schema.optionalKey(Schema.Boolean)
})
export type JoinResponse = typeof JoinResponse.Type

/**
 * Announces the caller and asks for the state of the log. Non-members call it periodically, which is how
 * the leader learns about candidates for membership.
 */
export class JoinLog extends Service.make("JoinLog", {
  payload: JoinRequest,
  success: JoinResponse,
  error: WrongCluster,
  access: "internal",
  repeat: "read"
}) {}

/** The leader's view of the voters. `LogStatus` explains the fields. */
export const Health = Schema.Struct({
  voters: Schema.Array(Schema.String),
  faultTolerance: Schema.Int
})
export type Health = typeof Health.Type

/**
 * Tells the leader the state of the caller's disk, and returns the leader's view once it differs from
 * `known`, or after 20 s.
 */
export class LogHealth extends Service.make("distri/LogHealth", {
  payload: Schema.Struct({
    ...logIdentity,
    id: MemberId,
    disk: Schema.Literals(diskStates),
    known: Schema.optionalKey(Health)
  }),
  success: Health,
  error: Schema.Union(commonErrors),
  access: "internal",
  repeat: "read"
}) {}
export type HealthRequest = Service.Payload<typeof LogHealth>

/**
 * Asks the leader to remove a node from the members, and replies when the node is removed. A node that is
 * not the leader rejects the request immediately.
 */
export class LeaveLog extends Service.make("LeaveLog", {
  payload: Schema.Struct({ ...logIdentity, node: Schema.String }),
  error: Schema.Union(commonErrors),
  access: "internal",
  // Not a read, but equally safe to retry: removing a node is idempotent.
  repeat: "read"
}) {}

/**
 * Appends an entry. Only the leader accepts it. The RPC layer never retries this call, so the log holds at
 * most one copy for each attempt of the caller (RL3).
 */
export class AppendEntry extends Service.make("AppendEntry", {
  payload: Schema.Struct({
    ...logIdentity,
    /** Identifies the entry across retries. */
    id: Schema.String,
    data: Schema.Uint8Array,
    /** Despite its name a timeout, counted from the arrival of the request. */
    deadlineMs: Schema.Number
  }),
  success: Schema.Struct({ log: LogId, index: LogIndex }),
  error: Schema.Union([Overloaded, TooLarge, Ambiguous, ...commonErrors]),
  access: "internal",
  repeat: "once"
}) {}

/** Like `AppendEntry`, for several entries, and returns the index or the error of each. */
export class AppendEntries extends Service.make("distri/AppendEntries", {
  payload: Schema.Struct({
    ...logIdentity,
    entries: Schema.Array(Schema.Struct({ id: Schema.String, data: Schema.Uint8Array })).check(
      Schema.isMinLength(1)
    ),
    timeoutMs: Schema.Number
  }),
  success: Schema.Array(Schema.Union([LogIndex, Overloaded, TooLarge, Ambiguous, Unavailable])),
  error: Schema.Union(commonErrors),
  access: "internal",
  repeat: "once"
}) {}

/** Returns the log index that a linearizable read must wait for (`ReplicatedLog.barrier`). */
export class LogBarrier extends Service.make("LogBarrier", {
  payload: Schema.Struct(logIdentity),
  success: Schema.Struct({ log: LogId, index: LogIndex }),
  error: Schema.Union(commonErrors),
  access: "internal",
  repeat: "read"
}) {}

/**
 * Returns entries starting at `from`: at most 512 KiB, or one larger entry. At the end of the log it waits
 * up to `waitMs` (capped at 20 s), and then returns an empty array.
 */
export class ReadEntries extends Service.make("ReadEntries", {
  payload: Schema.Struct({ ...logIdentity, from: LogIndex, waitMs: Schema.Number }),
  success: Schema.Struct({ log: LogId, entries: Schema.Array(LogEntry) }),
  error: Schema.Union([Compacted, ...commonErrors]),
  access: "internal",
  repeat: "read"
}) {}

/**
 * Without `snapshot`, returns a reference to the latest snapshot in `latest`, if there is one. With
 * `snapshot`, returns up to 256 KiB of it in `data`, starting at `offset`.
 */
export class ReadSnapshot extends Service.make("ReadSnapshot", {
  payload: Schema.Struct({
    ...logIdentity,
    snapshot: Schema.optionalKey(SnapshotRef),
    offset: Schema.Natural,
    /**
     * The caller's id, if it is a member that is catching up. Each such request keeps the leader's snapshot
     * transfer to that member from timing out.
     */
    member: Schema.optionalKey(MemberId)
  }),
  success: Schema.Struct({
    log: LogId,
    latest: Schema.optionalKey(SnapshotRef),
    data: Schema.Uint8Array
  }),
  error: Schema.Union([Corrupt, ...commonErrors]),
  access: "internal",
  repeat: "read"
}) {}

export class LogServices extends RpcGroup.make(
  AppendEntry,
  AppendEntries,
  LogBarrier,
  ReadEntries,
  ReadSnapshot,
  JoinLog,
  LeaveLog,
  LogHealth
) {
  /** Serves this node's local log. */
  static readonly layer = LogServices.toLayer(
    Effect.gen(function* () {
      const logMember = yield* LogMember
      const { local: localLog } = logMember
      const localCluster = localLog.info.cluster

      // The caller receives the error, so `ours` is the caller's cloud.
      const checkCluster = ({ cluster }: { readonly cluster: ClusterId }) =>
        cluster === localCluster
          ? Effect.void
          : Effect.fail(new WrongCluster({ ours: cluster, theirs: localCluster }))

      /** Checks that the request is for this cloud and this log, and returns the log id. */
      const checkLog = Effect.fnUntraced(function* (request: {
        readonly cluster: ClusterId
        readonly log?: LogId
      }) {
        yield* checkCluster(request)
        const logId = yield* localLog.identity
        if (request.log === undefined || request.log === logId) return logId
        // Logs with different ids differ from their start.
        return yield* new LogRegressed({ index: startIndex, expected: request.log, found: logId })
      })

      return LogServices.of({
        AppendEntry: Effect.fnUntraced(function* ({ data, deadlineMs: timeoutMs, id, ...request }) {
          const logId = yield* checkLog(request)
          // The option `deadline` is a timeout too.
          return { log: logId, index: yield* localLog.append(data, { id, deadline: timeoutMs }) }
        }),
        "distri/AppendEntries": (request) =>
          Effect.andThen(checkLog(request), () => appendAll(localLog, request)),
        LogBarrier: Effect.fnUntraced(function* (request) {
          return { log: yield* checkLog(request), index: yield* localLog.barrier }
        }),
        ReadEntries: Effect.fnUntraced(function* ({ from, waitMs, ...request }) {
          const logId = yield* checkLog(request)
          // `startIndex` precedes the first entry, so a read from there begins at the first entry.
          const firstIndex = from > startIndex ? from : nextIndex(startIndex)
          const batch = yield* Stream.runHead(Stream.chunks(localLog.entries(firstIndex))).pipe(
            Effect.timeoutOption(Duration.millis(Math.min(waitMs, waitMaxMs)))
          )
          const entries = Option.getOrElse(Option.flatten(batch), () => [])
          // During the wait, this node may have abandoned the log and joined another.
          yield* checkLog({ ...request, log: logId })
          return { log: logId, entries: takeUpToBytes(entries, batchMaxBytes) }
        }),
        ReadSnapshot: Effect.fnUntraced(function* ({ member, offset, snapshot, ...request }) {
          const logId = yield* checkLog(request)
          if (member !== undefined) logMember.recordSnapshotProgress(member)
          if (snapshot !== undefined)
            return {
              log: logId,
              data: yield* firstChunk(localLog.snapshots.read(snapshot, offset))
            }
          const emptyReply = { log: logId, data: new Uint8Array() }
          return Option.match(yield* localLog.snapshots.latest, {
            onNone: () => emptyReply,
            onSome: (latest) => ({ ...emptyReply, latest })
          })
        }),
        JoinLog: (request) => Effect.andThen(checkCluster(request), logMember.join(request)),
        "distri/LogHealth": (request) =>
          Effect.andThen(
            checkLog(request),
            logMember.health?.(request) ?? Effect.fail(new Unavailable({ reason: "NoLeader" }))
          ),
        LeaveLog: Effect.fnUntraced(function* ({ node, ...request }) {
          yield* checkLog(request)
          yield* logMember.remove(node)
        })
      })
    })
  )
}

const appendAll = (
  log: ReplicatedLog["Service"],
  { entries, timeoutMs }: Service.Payload<typeof AppendEntries>
) => {
  // The log keeps the buffers, and must not keep that of the whole request.
  const copies = entries.map(({ data, id }) => ({ id, data: copyToSlab(data) }))
  return log.appendAll?.(copies, timeoutMs) ?? Effect.fail(new Unavailable({ reason: "NoLeader" }))
}

const waitMaxMs = 20_000
const batchMaxBytes = 512 * 1024
const chunkMaxBytes = 256 * 1024

/** The longest prefix of `entries` that fits into `maxBytes`, but at least one entry. */
const takeUpToBytes = (entries: ReadonlyArray<LogEntry>, maxBytes: number) => {
  let bytes = 0
  const firstExcess = entries.findIndex((entry, position) => {
    bytes += entryBytes(entry.data)
    return position > 0 && bytes > maxBytes
  })
  return firstExcess === -1 ? entries : entries.slice(0, firstExcess)
}

/** The first non-empty chunk of `data`, truncated to `chunkMaxBytes`. */
const firstChunk = <E>(data: Stream.Stream<Uint8Array, E>) =>
  data.pipe(
    Stream.filter((bytes) => bytes.length > 0),
    Stream.runHead,
    Effect.map(
      Option.match({
        onNone: () => new Uint8Array(),
        onSome: (bytes) => bytes.subarray(0, chunkMaxBytes)
      })
    )
  )
