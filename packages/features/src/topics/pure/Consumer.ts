/**
 * The rules of a consumer: the order of events, which node runs it, and how long its events are kept.
 *
 * ```
 *   free --a node claims it--> held --its node stops, or the handler fails--> free
 *                              held --events wait, and its node is silent--> held by another
 * ```
 *
 * Only a node with work writes, so an idle consumer costs no log entry. The lease just avoids double work: each
 * commit is guarded by the holder and the count of handled events (EV3).
 */

/**
 * The place of an event in its topic. `atMs` is the log time of its commit, which an index can order, and `rev` the
 * log index. The events of one entry come from one node, whose ids count up.
 */
export interface Position {
  readonly atMs: number
  readonly rev: number
  readonly id: string
}

export const start: Position = { atMs: 0, rev: 0, id: "" }

/** The order of the commits (EV2). Log time never decreases, so it agrees with this. */
export const compare = (a: Position, b: Position): number =>
  a.rev - b.rev || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0)

/** The stored state of a consumer. */
export interface Consumer {
  /** `topic/name` */
  readonly _id: string
  readonly topic: string
  readonly name: string
  /** Of the last event that it has handled. */
  readonly position: Position
  readonly handled: number
  /** The node that runs it. */
  readonly holder: string | null
  /** When a node last worked on it, by that node's clock. */
  readonly seenMs: number
  /** How the next event has failed so far. */
  readonly failure: { readonly count: number; readonly message: string } | null
  /** No event is kept for it. Its position stays, so that it handles none twice if it returns. */
  readonly isForgotten: boolean
}

/** A holder that has work renews its lease this often, and gives up the work if that takes too long. */
export const renewEveryMs = 1000
export const renewWithinMs = 3000
const leaseMs = 5000
const backoffMinMs = 100
const backoffMaxMs = 30_000

/**
 * How long a node that is not the holder must have seen no change before it claims the consumer. `jitter` is from 0
 * to 1, and differs by node. So a retry may fall to any node, which matters if only some can handle the event.
 */
export const claimAfterMs = (
  { failure, holder }: Consumer,
  hasEvents: boolean,
  jitter: number
): number => {
  if (holder !== null) return hasEvents ? leaseMs : Infinity
  if (failure === null) return 0
  return Math.min(backoffMinMs * 2 ** (failure.count - 1), backoffMaxMs) * (0.5 + jitter / 2)
}

const minuteMs = 60_000

/** A consumer as one version of the database has it. */
export interface Progress {
  readonly consumer: Consumer
  /** The position of its next event, if one waits. */
  readonly next: Position | undefined
}

/** For how long an event has waited while no node has worked on the consumer. */
const absentMs = ({ consumer, next }: Progress, nowMs: number): number =>
  next === undefined || consumer.isForgotten ? 0 : nowMs - Math.max(consumer.seenMs, next.atMs)

export const isAbsent = (progress: Progress, nowMs: number): boolean =>
  absentMs(progress, nowMs) > minuteMs

export const stateOf = (progress: Progress, nowMs: number) => {
  if (progress.consumer.isForgotten) return "forgotten"
  if (progress.next === undefined) return "idle"
  if (isAbsent(progress, nowMs)) return "absent"
  return progress.consumer.failure === null ? "running" : "failing"
}

/**
 * Whether a new consumer of the same topic could repeat what `other` has done or will do, if it is `other` under a new
 * name (EV9). `oldestMs`: the log time of the topic's oldest event.
 */
export const couldBeRepeated = (other: Consumer, oldestMs = Infinity): boolean =>
  other.handled > 0 && (!other.isForgotten || other.position.atMs >= oldestMs)

/**
 * The log time before which the events of a topic may be deleted (EV6). An event that no consumer needs stays for a
 * while, for a consumer that the same deploy is about to start. `stored`: the size of all topics.
 */
export const deletableBeforeMs = (
  consumers: ReadonlyArray<Progress>,
  stored: { readonly events: number; readonly bytes: number },
  time: { readonly nowMs: number; readonly logMs: number }
): number => {
  const isLarge = stored.events > 100_000 || stored.bytes > 64 * 1024 * 1024
  const needed = consumers.flatMap(({ consumer, next }) =>
    next === undefined || consumer.isForgotten ? [] : [next.atMs]
  )
  // An event that this version lacks has at least its log time.
  return Math.min(time.nowMs - (isLarge ? 1 : 60) * minuteMs, time.logMs, ...needed)
}
