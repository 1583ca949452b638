/**
 * Replaces a condemned replica with a new snapshot of another node (DB52 to DB55).
 *
 * The node stops applying entries, and appends one that changes nothing. A snapshot that includes this entry is
 * newer than the damaged state and than every snapshot that was written of it. So the replica moves forward, as
 * that of a lagging node does, and the new snapshot replaces the stored one. The node's entries and its vote are
 * not touched.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { State } from "@distri/store/state/State"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import * as Pacer from "../../caller/pacer.ts"
import { sources } from "../pure/Majority.ts"
import { decodeSnapshot, type OwnReplica } from "../replica/replica.ts"
import { encode } from "../replica/snapshots.ts"
import { OtherReplicas } from "./otherReplicas.ts"

/** What has happened since the node started. */
export interface Record {
  alarms: number
  repairs: number
  firstAlarm?: string
  /** What the operator should do, while no majority agrees. */
  dispute: string | undefined
  /** What the operator should do, while a repair cannot go on. */
  obstacle: string | undefined
}

export const raiseAlarm = (record: Record, message: string) => {
  record.alarms += 1
  record.firstAlarm ??= message
  return Effect.logError(message)
}

const retryDelay = "2 seconds"
/** The operator is told of failed attempts after this long. An election can fail the first few. */
const quietMs = 10_000
/** This many repairs within `recentMs` start at once. Each further one waits twice as long, from a minute on. */
const promptRepairs = 3
const recentMs = 6 * 60 * 60_000

/** Returns one repair, with the wait for the damage. */
export const make = Effect.fnUntraced(function* (
  replica: OwnReplica,
  record: Record,
  onCondemned: () => void
) {
  const { setAside } = yield* OtherReplicas
  const { cache } = yield* ReplicatedLog
  const fetchState = yield* makeFetchState
  const store = yield* makeStore
  let repairedAtMs: ReadonlyArray<number> = []

  const report = (obstacle: string) => {
    if (obstacle === record.obstacle) return Effect.void
    record.obstacle = obstacle
    return Effect.logError(`the replica of this node is not repaired yet. ${obstacle}`)
  }
  const persist = <A>(attempt: (count: number) => Effect.Effect<A, string>) =>
    Effect.gen(function* () {
      const quietUntilMs = (yield* monotonicMs) + quietMs
      for (let count = 0; ; count += 1) {
        const result = yield* Effect.result(attempt(count))
        if (result._tag === "Success") return result.success
        if ((yield* monotonicMs) >= quietUntilMs) yield* report(result.failure)
        yield* Effect.sleep(retryDelay)
      }
    })
  const waitIfRepeated = Effect.flatMap(monotonicMs, (now) => {
    repairedAtMs = repairedAtMs.filter((atMs) => now - atMs < recentMs)
    if (repairedAtMs.length < promptRepairs) return Effect.void
    const minutes = 2 ** (repairedAtMs.length - promptRepairs)
    const obstacle = `It was repaired ${repairedAtMs.length} times in six hours, so it waits for ${minutes} min. Check that it runs the same release as the others, test its memory, and report this as a bug.`
    return Effect.andThen(report(obstacle), Effect.sleep(minutes * 60_000))
  })

  return Effect.gen(function* () {
    yield* replica.awaitDamage
    onCondemned()
    record.dispute = undefined
    yield* raiseAlarm(
      record,
      `the replica of this node differs: ${replica.damage()}. The node stops serving, gives up leadership, and copies a snapshot from another node. Its recent responses may have been wrong; report this as a bug`
    )
    yield* setAside(true)
    yield* replica.stopApplying
    // The damage may have come from the cache, and a restart must not load it again.
    if (cache !== undefined) yield* cache.remove
    yield* waitIfRepeated
    const { source, state } = yield* persist(fetchState)
    yield* persist(() => store(state))
    record.repairs += 1
    record.obstacle = undefined
    repairedAtMs = [...repairedAtMs, yield* monotonicMs]
    yield* setAside(false)
    yield* replica.replace(state)
    yield* Effect.logInfo(
      `the replica of this node is repaired, with a snapshot of ${source} at version ${state.index}`
    )
  })
})

/** The leader appends this whenever a document is due, so one more changes nothing that would not change anyway. */
const harmlessEntry = () =>
  CommandCodec.encode({
    language: 1,
    sender: { _tag: "System" },
    operation: { _tag: "ExpireDocuments" }
  })

const restartAdvice =
  "Or restart this node: it then loads its data folder or its engine's log again. Without either, it loses its data, and the last node needs a backup."

/** Each attempt tries the next source. A failure is the advice for the operator. */
const makeFetchState = Effect.gen(function* () {
  const log = yield* ReplicatedLog
  const { download, poll, self } = yield* OtherReplicas
  const clock = yield* Clock.Clock
  const pacer = yield* Pacer.make
  return Effect.fnUntraced(function* (attempt: number) {
    const { panel, preferred, votes } = yield* poll
    const trusted = sources(votes, panel.length)
    const candidates = preferred.filter((node) => trusted.includes(node))
    const source = candidates[attempt % candidates.length]
    if (source === undefined)
      return yield* Effect.fail(
        `No other node has a replica that is beyond doubt: start the nodes that are down. ${restartAdvice}`
      )
    const id = `repair/${self}/${clock.currentTimeNanosUnsafe()}`
    return yield* log.append(harmlessEntry(), { id }).pipe(
      Effect.andThen(decodeSnapshot(pacer, download(source))),
      Effect.mapBoth({
        onSuccess: (state) => ({ source, state }),
        onFailure: ({ _tag }) =>
          `No snapshot arrives (${_tag}): check that the cloud takes writes, and the network. ${restartAdvice}`
      })
    )
  })
})

/** Stores the state as this node's latest snapshot, so that the repair survives a restart. */
const makeStore = Effect.gen(function* () {
  const log = yield* ReplicatedLog
  const { keepsSnapshots } = yield* OtherReplicas
  return (state: State) =>
    Effect.suspend(() => log.snapshots.write(state.index, encode(state, log.info.cluster))).pipe(
      // The log has not reached the version of the snapshot. If it is full, it never would.
      Effect.tapError(() => Effect.sync(() => log.forget?.(state.index))),
      Effect.retry({
        schedule: Schedule.spaced("100 millis"),
        times: 5,
        while: ({ reason }) => reason === "NotWriter"
      }),
      Effect.when(keepsSnapshots),
      Effect.mapError(({ message }) => `It cannot store the snapshot: ${message}.`)
    )
})
