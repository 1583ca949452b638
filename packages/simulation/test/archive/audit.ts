/** Restores moments from a copy of the storage, and compares them with what the clouds had then (CB21). */
import { Backup, type Storage, type StorageStats } from "@distri/core"
import { Effect, Result } from "effect"
import assert from "node:assert/strict"
import { replay, ReplayError } from "../../../features/src/backup/Replay.ts"
import * as Archive from "../../../features/src/backup/Archive.ts"
import * as LogArchive from "../../../features/src/backup/pure/LogArchive.ts"
import {
  compare,
  find,
  historyOf,
  type Moment,
  otherHistories
} from "../../../features/src/backup/pure/RestorePoints.ts"
import type { Random } from "../../src/random/Random.ts"
import { type Mark, type Timeline, writtenOf } from "./Timeline.ts"

export const lossMaxMs = 10_000

/** How often each case has occurred. */
export const makeTally = () => ({
  restored: 0,
  inIdlePeriod: 0,
  inGap: 0,
  beforeRetention: 0,
  notShipped: 0,
  lossChecks: 0,
  staleDisks: 0,
  staleInOutage: 0,
  leftoverRestores: 0,
  staleUnmounted: 0,
  abandoned: 0,
  /** The seeds in which a deposed leader has left a dead chain with its own backup. */
  deadChains: 0
})
export type Tally = ReturnType<typeof makeTally>

export interface Audit {
  readonly storage: Storage["Service"]
  readonly archive: LogArchive.LogArchive
  /** The oldest first. Each cloud was restored from the one before it. */
  readonly timelines: ReadonlyArray<Timeline>
  readonly nowMs: number
  readonly tally: Tally
}

export const open = Effect.fnUntraced(function* (parts: Omit<Audit, "archive">) {
  const archive = yield* Archive.read(parts.storage)
  const { chains } = yield* Archive.withHoles(parts.storage, archive)
  assert.deepEqual(
    chains.flatMap(({ holes }) => holes),
    [],
    "a hole is reported, although no segment was lost"
  )
  const known = new Set(parts.timelines.map(({ cloud }) => cloud))
  parts.timelines.at(-1)!.cloud ??= archive.backups.find(({ cloud }) => !known.has(cloud))?.cloud
  return { ...parts, archive }
})

export const restore = ({ archive, storage }: Audit, moment?: Moment, history?: string) => {
  const target = find(archive, moment, history)
  return "issue" in target
    ? Effect.fail(new ReplayError(target))
    : Effect.flatMap(replay(storage, target), ({ bytes }) => Backup.read(bytes))
}

/** An earlier version may stand for `mark` only if the application has written nothing in between. */
const checkState = (
  { marks }: Timeline,
  mark: Mark,
  moment: Moment,
  { digest, state }: Backup.Backup
) => {
  const label = `${JSON.stringify(moment)} gave version ${state.index}`
  assert.ok(compare(state, moment) <= 0, `${label}, which is later`)
  assert.ok(writtenOf(state) >= mark.written, `${label}, without the write ${mark.written}`)
  // Several entries may have one time, and no node need have published the last of them.
  if (state.index > mark.index && !marks.has(state.index)) return
  assert.equal(digest, marks.get(state.index)?.digest, `${label}, with another digest`)
}

const loggedRanges = (archive: LogArchive.LogArchive, cloud: string) =>
  LogArchive.rangesOf(archive, cloud).filter(({ chain }) => chain !== undefined)

/** Why the archive may lack a state. */
const excuseFor = ({ archive }: Audit, { cloud = "" }: Timeline, mark: Mark) => {
  const backups = archive.backups.filter((each) => each.cloud === cloud && each.isVerified)
  if (backups.every(({ position }) => position!.index > mark.index)) return "beforeRetention"
  const ranges = loggedRanges(archive, cloud)
  // The oldest backup was taken during a gap, and the reported range begins after that.
  const oldest = ranges.at(-1)
  if (
    oldest &&
    mark.index < oldest.from.index &&
    backups.some(({ position }) => position!.index < oldest.chain!.start.index)
  )
    return "inGap"
  if (LogArchive.gaps(ranges).some(({ fromMs, toMs }) => fromMs <= mark.time && mark.time <= toMs))
    return "inGap"
  // `checkLoss` limits this case.
  return mark.index > (ranges[0]?.chain!.last?.to.index ?? 0) ? "notShipped" : undefined
}

/** Whether a backup proves that entries were not shipped, the first of which may have the time of `mark`. */
const mayShareTime = ({ archive }: Audit, { cloud = "" }: Timeline, mark: Mark) =>
  loggedRanges(archive, cloud).some(
    ({ chain, to }) => chain!.last?.to.time === mark.time && chain!.last.to.index < to.index
  )

/** Each moment is restored exactly, or is refused for a reason that the archive shows. */
export const checkMoments = Effect.fnUntraced(function* (
  audit: Audit,
  random: Random,
  count: number
) {
  for (const timeline of audit.timelines.filter(({ cloud }) => cloud !== undefined))
    for (const mark of random.sample(timeline.until(audit.nowMs), count)) {
      const excuse = excuseFor(audit, timeline, mark)
      // A time after the end of the archive stands for that end.
      const moment =
        excuse === undefined && random.chance(0.4) && !mayShareTime(audit, timeline, mark)
          ? { timeMs: mark.time }
          : { version: mark.index }
      const result = yield* Effect.result(restore(audit, moment, timeline.cloud))
      if (Result.isFailure(result)) {
        assert.ok(
          excuse,
          `${JSON.stringify(moment)} of ${timeline.cloud} is refused: ${result.failure.message}`
        )
        audit.tally[excuse]++
        continue
      }
      checkState(timeline, mark, moment, result.success)
      audit.tally[result.success.version < mark.index ? "inIdlePeriod" : "restored"]++
      const unnamed = find(audit.archive, moment)
      if ("range" in unnamed)
        assert.equal(
          unnamed.range.cloud,
          timeline.cloud,
          `${JSON.stringify(moment)} silently means another history`
        )
    }
})

/** A restore without a moment gives a state of the running cloud, with all writes but those of the last seconds. */
export const checkLoss = Effect.fnUntraced(function* (audit: Audit) {
  const timeline = audit.timelines.at(-1)!
  const due = timeline.until(audit.nowMs - lossMaxMs).at(-1)!
  const latest = yield* restore(audit)
  checkState(timeline, due, { version: latest.version }, latest)
  assert.ok(timeline.marks.has(latest.version), `no node had version ${latest.version}`)
  audit.tally.lossChecks++
})

/** The chain that has overtaken one with a higher number and a verified backup. It reads only the storage's keys. */
export const findOvertaking = ({ archive: { backups, chains } }: Audit) => {
  const verified = new Set(backups.filter(({ isVerified }) => isVerified).map(({ name }) => name))
  const backedUp = chains.filter(({ links }) => links.some(({ backup }) => verified.has(backup)))
  return chains.find(({ last, number }) =>
    backedUp.some(
      (dead) => dead.number > number && (dead.last?.to ?? dead.start).index < (last?.to.index ?? 0)
    )
  )
}

/**
 * For a cloud whose log was uploaded without a gap since `sinceIndex`. A restore reaches the last uploaded version, and
 * retention has kept each version since the oldest backup (CB29).
 */
export const checkLiveChain = Effect.fnUntraced(function* (
  audit: Audit,
  random: Random,
  sinceIndex: number
) {
  const [{ backups, chains }, timeline] = [audit.archive, audit.timelines.at(-1)!]
  const end = Math.max(...chains.map(({ last }) => last?.to.index ?? 0))
  const { version } = yield* restore(audit)
  assert.ok(version >= end, `a dead chain hides the live one: v${version} is restored, not v${end}`)
  const versions = backups.flatMap(({ isVerified, position }) =>
    isVerified ? position!.index : []
  )
  const oldest = Math.min(...versions.filter((index) => index >= sinceIndex))
  const retained = timeline
    .until(audit.nowMs)
    .filter(({ index }) => index >= oldest && index <= end)
  for (const mark of [...retained.slice(0, 1), ...random.sample(retained, 3)]) {
    const moment = { version: mark.index }
    checkState(timeline, mark, moment, yield* restore(audit, moment))
  }
})

/** Until retention deletes it, a restore names the history that was abandoned, and that still gives `digest` (CB27). */
export const checkAbandoned = Effect.fnUntraced(function* (
  audit: Audit,
  chain: string,
  digest: string
) {
  const { archive } = audit
  const ranges = LogArchive.ranges(archive)
  if (!ranges.some((range) => range.chain?.name === chain)) return
  const named = otherHistories(archive, ranges[0]!).find((range) => range.chain?.name === chain)
  assert.ok(named, "a restore does not mention the abandoned history")
  assert.equal((yield* restore(audit, undefined, historyOf(archive, named))).digest, digest)
  audit.tally.abandoned++
})

/** For a cloud without recent writes. Its leader must report what the storage has. */
export const checkReport = (
  { archive, timelines }: Audit,
  report: typeof StorageStats.successSchema.Type
) => {
  const ranges = loggedRanges(archive, timelines.at(-1)!.cloud!)
  const { archiveLagMs, gap, restorable } = report
  assert.deepEqual([archiveLagMs, restorable?.fromMs], [0, ranges.at(-1)!.from.time])
  const [actual] = LogArchive.gaps(ranges)
  assert.equal(gap?.toMs, actual?.toMs, "the leader reports another gap")
  // A put that lands late shortens a gap, and the leader need not notice.
  if (actual !== undefined) assert.ok(gap!.fromMs <= actual.fromMs, "the reported gap is too short")
}

export const checkNoGap = ({ archive, timelines }: Audit) => {
  for (const { cloud = "" } of timelines)
    assert.deepEqual(
      LogArchive.gaps(LogArchive.rangesOf(archive, cloud)),
      [],
      "there is a gap, although no log was compacted"
    )
}
