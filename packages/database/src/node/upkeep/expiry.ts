/**
 * Expires documents, idle sessions and old idempotency keys. The leader proposes (appends to the log) commands
 * that remove what has expired. It searches after a change or a due time, and at most once a second.
 *
 * Only logged commands remove data, never a node's own clock, so all copies of the database stay equal. The
 * age of sessions and keys is measured on the leader's monotonic clock. A wall clock that jumps ahead
 * therefore cannot expire a stored write result that a retry may still need.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { dueMs } from "@distri/store/apply/expiry"
import type { Operation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { LogTime } from "@distri/store/value/LogIndex"
import { leaderTask } from "@distri/log/leaderTask"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import type { CascadeGate } from "../references/cascadeGate.ts"
import { areCrowded, lifetimeMinMinutes } from "./generatedKeys.ts"
import type { Limits } from "../replica/limits.ts"
import { proposeAsLeader } from "../writes/proposeAsLeader.ts"
import type { Replica } from "../replica/replica.ts"

/** A session expires after being idle for this long. */
const sessionIdleMs = 60 * 60_000
/** How long the result for an idempotency key is kept. */
const keyLifetimeMs = 24 * 60 * 60_000
const keyLifetimeMinMs = lifetimeMinMinutes * 60_000
const checkEveryMs = 1000
/** The most rounds of proposals in one check. A round removes up to 1,000 documents. */
const roundsMax = 50

/** Forks its work into the scope. `sweep` is local cleanup, which every node runs once a second. */
export const run = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  sweep: Effect.Effect<void>,
  gate: CascadeGate
) {
  const log = yield* ReplicatedLog
  const propose = yield* proposeAsLeader(replica)
  const history = makeLogTimeHistory(keyLifetimeMs)
  /** The last search that found nothing. */
  let settled: { index: number; cutoffs: string; untilMs: number } | undefined
  let [tickMs, roundsLeft] = [0, 0]
  let wake: (() => void) | undefined
  const logTimeAgo = (ms: number) => history.timeBefore(tickMs - ms)
  const cutoffs = () => [sessionIdleMs, keyLifetimeMinMs, keyLifetimeMs].map(logTimeAgo).join()

  /** A command removes a bounded amount so as not to delay other writes, so several may be needed. */
  const round = Effect.gen(function* () {
    const [state, nowMs] = [yield* replica.state, yield* Clock.currentTimeMillis]
    const findDue = () => ({
      operations: dueOperations(state, nowMs, logTimeAgo, areCrowded(state, limits)),
      search: { index: state.index, cutoffs: cutoffs(), untilMs: dueMs(state) }
    })
    const { operations, search } = log.documents ? yield* log.documents.run(findDue) : findDue()
    settled = operations.length === 0 ? search : undefined
    for (const operation of operations)
      yield* operation._tag === "ExpireDocuments"
        ? gate.expiring(propose(operation))
        : propose(operation)
    // The clock of an engine's server, or of the other voters, may be behind this node's.
    const { documents, time } = replica.current()
    const isEarly = log.documents
      ? documents === state.documents
      : time < search.untilMs && operations.every(({ _tag }) => _tag === "ExpireDocuments")
    roundsLeft = settled || isEarly ? 0 : roundsLeft - 1
    // No rest, because expiry has to keep up with the writers.
    return { weight: 0 }
  })

  /** No timer can wait for a time of the wall clock, which may jump. */
  const tick = Effect.gen(function* () {
    const [{ index, time }, nowMs] = [yield* replica.state, yield* Clock.currentTimeMillis]
    tickMs = yield* monotonicMs
    history.record(tickMs, time)
    if (settled?.index === index && nowMs < settled.untilMs && settled.cutoffs === cutoffs()) return
    roundsLeft = roundsMax
    wake?.()
  })

  yield* leaderTask({
    name: "expiry",
    onChange: (listener) => (wake = listener),
    hasWork: () => roundsLeft > 0,
    step: () => round,
    backoff: { firstMs: checkEveryMs, maxMs: checkEveryMs }
  }).pipe(Effect.forkScoped)
  yield* Effect.andThen(sweep, tick).pipe(
    Effect.ignore,
    Effect.andThen(Effect.sleep(checkEveryMs)),
    Effect.forever({ disableYield: true }),
    Effect.forkScoped
  )
})

/**
 * The operations to propose at the wall-clock time `nowMs`. `logTimeAgo(ms)` returns a log time whose entries
 * are all at least `ms` old, or `undefined` if this node has not observed the log for that long.
 */
export const dueOperations = (
  state: State,
  nowMs: number,
  logTimeAgo: (ms: number) => LogTime | undefined,
  areKeysCrowded = false
): ReadonlyArray<Operation> => {
  const operations: Array<Operation> = []
  if (dueMs(state) <= nowMs) operations.push({ _tag: "ExpireDocuments" })
  const sessionsBefore = logTimeAgo(sessionIdleMs) ?? beforeAnyEntry
  // Nodes that restart daily never observe a whole day. So for crowded keys, the log's timestamps measure the rest.
  const observed = areKeysCrowded ? logTimeAgo(keyLifetimeMinMs) : undefined
  const estimated = (observed ?? beforeAnyEntry) - (keyLifetimeMs - keyLifetimeMinMs)
  const keysBefore = logTimeAgo(keyLifetimeMs) ?? LogTime.make(Math.max(beforeAnyEntry, estimated))
  if (hasIdleSession(state, sessionsBefore) || oldestKeyTime(state) <= keysBefore)
    operations.push({ _tag: "ExpireSessions", sessionsBefore, keysBefore })
  return operations
}

/** Earlier than any timestamp in a log, so nothing expires. */
const beforeAnyEntry = LogTime.make(-1)

const hasIdleSession = ({ sessions }: State, cutoff: LogTime) => {
  const scan = Tree.scan(sessions)
  while (scan.next()) if (scan.value.seen <= cutoff) return true
  return false
}

const oldestKeyTime = ({ keyOrder, keys }: State): number => {
  const oldestKey = Tree.first(keyOrder)?.[1]
  const storedResult = oldestKey === undefined ? undefined : Tree.get(keys, oldestKey)
  return storedResult === undefined ? Infinity : storedResult.time
}

/** One sample a minute is precise enough for the lifetimes above. */
const sampleEveryMs = 60_000

/**
 * Samples the log's time against this node's monotonic clock, and keeps the samples for `keepMs`.
 *
 * The log's time comes from the leader's wall clock and jumps with it. So the difference between two log
 * timestamps is not a reliable duration.
 */
const makeLogTimeHistory = (keepMs: number) => {
  const samples: Array<{ readonly atMs: number; readonly time: LogTime }> = []
  return {
    /** Records that the log had reached `time` at the monotonic time `atMs`. */
    record: (atMs: number, time: LogTime): void => {
      const last = samples.at(-1)
      if (last !== undefined && atMs - last.atMs < sampleEveryMs) return
      samples.push({ atMs, time })
      while (samples.length > 1 && samples[1]!.atMs <= atMs - keepMs) samples.shift()
    },
    /**
     * Returns 1 ms less than the log time of the last sample up to `atMs`, or `undefined` if no sample is
     * that old. The 1 ms matters if the leader's clock was set back: new entries may then carry the same
     * timestamp for hours, and must not count as old.
     */
    timeBefore: (atMs: number): LogTime | undefined => {
      const reached = samples.findLast((sample) => sample.atMs <= atMs)
      return reached === undefined ? undefined : LogTime.make(reached.time - 1)
    }
  }
}
