/**
 * The client of `LogServices`: forwards appends and barriers to other nodes, and downloads entries and
 * snapshots from them. It adds timeouts and maps connection failures to the errors of `ReplicatedLog`.
 */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import {
  AppendEntries,
  AppendEntry,
  LogBarrier,
  ReadEntries,
  ReadSnapshot
} from "../protocol/LogServices.ts"
import { type Caller, CallFailed, type RaftTransport } from "../protocol/RaftTransport.ts"
import {
  Ambiguous,
  type AppendError,
  type ClusterId,
  Corrupt,
  type EntriesError,
  type LogEntry,
  type LogId,
  type LogIndex,
  LogRegressed,
  type SnapshotRef,
  Unavailable,
  type WrongCluster
} from "../protocol/ReplicatedLog.ts"

/** The name of the node to call, and the log that it is expected to have. */
export interface Target {
  readonly node: string
  readonly log: LogId
}

/** How long to wait for a reply, in addition to any long poll. */
const replyTimeoutMs = 5000
/** Shorter than the connection's keepalive timeout. */
const longPollMs = 3000
const chunkRetriesMax = 20

export interface LogClient {
  /**
   * Sends the entry once. Fails with `Ambiguous` if the request may have arrived but no reply did. `id`
   * identifies the entry across retries. `deadline` is a timeout, counted from the call.
   */
  readonly append: (
    target: Target,
    data: Uint8Array,
    options: { readonly id: string; readonly deadline: Duration.Input }
  ) => Effect.Effect<LogIndex, AppendError>
  /** Like `append`, with one request. */
  readonly appendAll: (
    target: Target,
    entries: ReadonlyArray<{ readonly id: string; readonly data: Uint8Array }>,
    deadline: Duration.Input
  ) => Effect.Effect<ReadonlyArray<LogIndex | AppendError>>
  readonly barrier: (target: Target) => Effect.Effect<LogIndex, Unavailable>
  /** Like `barrier`, but by address. If that node has another log, its id is in `LogRegressed.found`. */
  readonly barrierAt: (
    address: string,
    log: LogId
  ) => Effect.Effect<LogIndex, Unavailable | LogRegressed>
  /** Long-polls for entries, and returns `[]` if none are new. Leaves `CallFailed` to the caller. */
  readonly entries: (
    target: Target,
    from: LogIndex
  ) => Effect.Effect<ReadonlyArray<LogEntry>, EntriesError | CallFailed>
  readonly latestSnapshot: (
    target: Target
  ) => Effect.Effect<Option.Option<SnapshotRef>, Unavailable>
  /**
   * Downloads a snapshot. A voter or learner passes its id as `member`, so that the leader sees the
   * progress.
   */
  readonly readSnapshot: (
    target: Target,
    ref: SnapshotRef,
    offset: number,
    member: string | undefined
  ) => Stream.Stream<Uint8Array, Unavailable | Corrupt>
}

export const make = (transport: RaftTransport["Service"], cluster: ClusterId): LogClient => {
  const logIdentity = ({ log }: Target) => ({ cluster, log })

  const append: LogClient["append"] = (target, data, { deadline: timeout, id }) => {
    const timeoutMs = Duration.toMillis(timeout)
    return transport
      .call(target.node)(AppendEntry, { ...logIdentity(target), id, data, deadlineMs: timeoutMs })
      .pipe(
        Effect.map(({ index }) => index),
        (call) => awaitReply(call, timeoutMs),
        Effect.catchTag("CallFailed", ({ started }) =>
          Effect.fail(started ? new Ambiguous({ id }) : new Unavailable({ reason: "NoLeader" }))
        ),
        Effect.catchTag(["LogRegressed", "WrongCluster"], failUnavailable)
      )
  }

  const appendAll = makeAppendAll(transport, cluster)

  const requestBarrier = (call: Caller, log: LogId) =>
    awaitReply(call(LogBarrier, { cluster, log }), replyTimeoutMs).pipe(
      Effect.map(({ index }) => index),
      Effect.catchTag("CallFailed", failNoLeader),
      Effect.catchTag("WrongCluster", failUnavailable)
    )

  const barrier = ({ log, node }: Target) =>
    Effect.catchTag(requestBarrier(transport.call(node), log), "LogRegressed", failUnavailable)
  const barrierAt = (address: string, log: LogId) =>
    requestBarrier(transport.callAddress(address), log)

  const entries: LogClient["entries"] = (target, from) =>
    awaitReply(
      transport.call(target.node)(ReadEntries, {
        ...logIdentity(target),
        from,
        waitMs: longPollMs
      }),
      longPollMs + replyTimeoutMs
    ).pipe(Effect.flatMap((reply) => checkContiguous(from, reply.log, reply.entries)))

  // Without the field `snapshot`, `ReadSnapshot` returns only a reference to the latest one.
  const latestSnapshot = (target: Target) =>
    awaitReply(
      transport.call(target.node)(ReadSnapshot, { ...logIdentity(target), offset: 0 }),
      replyTimeoutMs
    ).pipe(
      Effect.map((reply) => Option.fromUndefinedOr(reply.latest)),
      Effect.catchTag("CallFailed", failNoLeader),
      // This request reads no snapshot data, so `Corrupt` can only come from a faulty reply.
      Effect.catchTag("Corrupt", failNoLeader),
      Effect.catchTag(["LogRegressed", "WrongCluster"], failUnavailable)
    )

  const readSnapshot: LogClient["readSnapshot"] = (target, ref, offset, member) =>
    fetchChunks(ref, offset, (chunkOffset) => {
      const request = { ...logIdentity(target), snapshot: ref, offset: chunkOffset }
      return transport.call(target.node)(
        ReadSnapshot,
        member === undefined ? request : { ...request, member }
      )
    })

  return { append, appendAll, barrier, barrierAt, entries, latestSnapshot, readSnapshot }
}

const makeAppendAll =
  (transport: RaftTransport["Service"], cluster: ClusterId): LogClient["appendAll"] =>
  ({ log, node }, given, deadline) => {
    const timeoutMs = Duration.toMillis(deadline)
    const entries = given.map(({ data, id }) => ({ id, data }))
    const call = transport.call(node)(AppendEntries, { cluster, log, entries, timeoutMs })
    return awaitReply(call, timeoutMs).pipe(
      Effect.catch((error) =>
        Effect.succeed(
          entries.map(({ id }) => {
            if (error._tag === "Unavailable") return error
            if (error._tag !== "CallFailed") return new Unavailable({ reason: error._tag })
            return error.started ? new Ambiguous({ id }) : new Unavailable({ reason: "NoLeader" })
          })
        )
      )
    )
  }

/** Downloads a snapshot chunk by chunk, and retries a chunk if its reply is lost. */
const fetchChunks = (
  ref: SnapshotRef,
  offset: number,
  fetchChunk: (
    chunkOffset: number
  ) => Effect.Effect<
    { readonly data: Uint8Array },
    Corrupt | LogRegressed | WrongCluster | Unavailable | CallFailed
  >
): Stream.Stream<Uint8Array, Unavailable | Corrupt> =>
  Stream.paginate(offset, (chunkOffset) => {
    if (chunkOffset >= ref.bytes) return Effect.succeed([[], Option.none()])
    return awaitReply(fetchChunk(chunkOffset), replyTimeoutMs).pipe(
      Effect.retry({
        while: ({ _tag }) => _tag === "CallFailed",
        schedule: Schedule.max([Schedule.spaced("200 millis"), Schedule.recurs(chunkRetriesMax)])
      }),
      Effect.catchTag("CallFailed", failNoLeader),
      Effect.filterOrFail(
        ({ data }) => data.length > 0 && chunkOffset + data.length <= ref.bytes,
        () => new Corrupt({ what: "snapshot", where: `${ref.id} at byte ${chunkOffset}` })
      ),
      Effect.map(({ data }) => [[data], Option.some(chunkOffset + data.length)] as const),
      Effect.catchTag(["LogRegressed", "WrongCluster"], failUnavailable)
    )
  })

/** Maps a timeout to `CallFailed`, and also the interruption that a closing connection can cause. */
const awaitReply = <A, E>(call: Effect.Effect<A, E | CallFailed>, timeoutMs: number) =>
  call.pipe(
    Effect.catchCauseIf(Cause.hasInterruptsOnly, () => noReply),
    Effect.timeoutOrElse({ duration: timeoutMs, orElse: () => noReply })
  )

const noReply = Effect.fail(new CallFailed({ started: true }))

/** `NoLeader` also stands for a node that gives no usable reply. */
const failNoLeader = () => Effect.fail(new Unavailable({ reason: "NoLeader" }))

const failUnavailable = ({ _tag }: LogRegressed | WrongCluster) =>
  Effect.fail(new Unavailable({ reason: _tag }))

/** Validates that the entries from another node start at `from` and have no gaps. */
const checkContiguous = (
  from: LogIndex,
  log: LogId,
  entries: ReadonlyArray<LogEntry>
): Effect.Effect<ReadonlyArray<LogEntry>, LogRegressed> => {
  const misplaced = entries.find((entry, i) => entry.index !== from + i)
  return misplaced === undefined
    ? Effect.succeed(entries)
    : Effect.fail(
        new LogRegressed({
          index: misplaced.index,
          expected: `${log} from ${from}`,
          found: `a gap`
        })
      )
}
