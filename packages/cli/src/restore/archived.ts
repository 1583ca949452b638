/** Turns a moment of a storage's log archive into an ordinary backup file, and says which moment that is (CB10). */
import type { Storage } from "@distri/core"
import * as Replay from "@distri/features/backup/Replay"
import * as LogArchive from "@distri/features/backup/pure/LogArchive"
import * as RestorePoints from "@distri/features/backup/pure/RestorePoints"
import { keysOf } from "@distri/features/backup/pure/StoredBackups"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { memoryCheck } from "./backupFile.ts"
import * as Files from "../terminal/Files.ts"
import { textFlag } from "../terminal/Flags.ts"
import { formatBytes, formatNumber, JsonFlag, note, table } from "../terminal/Output.ts"
import { failCommand, type UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import * as Moment from "./moment.ts"

export interface Opened {
  readonly storage: Storage["Service"]
  readonly archive: LogArchive.LogArchive
}

export const flags = {
  at: textFlag(
    "at",
    "MOMENT",
    'The point in time to restore (requires continuous backup): "2027-01-31 14:05:30", "14:05 UTC", "10 minutes ago", or a version such as v1234. Default: the latest'
  ),
  history: textFlag(
    "history",
    "ID",
    "Selects one of the storage's histories, such as the history before a restore"
  )
}

export const parseMoment = Effect.fnUntraced(function* (flag: string, text: string | undefined) {
  if (text === undefined || text.toLowerCase() === "latest") return undefined
  const moment = Moment.parse(text, yield* Clock.currentTimeMillis, Moment.localZone())
  return typeof moment === "string" ? yield* failCommand(`--${flag} "${text}" ${moment}`) : moment
})

/** The flags that select this version on any machine, and at any later time. */
export const flagsFor = (
  { archive }: Opened,
  range: LogArchive.Range,
  version: number | string,
  flag = "at"
) => {
  const histories = RestorePoints.allRanges(archive).map((each) =>
    RestorePoints.historyOf(archive, each)
  )
  const history =
    new Set(histories).size > 1 ? ` --history ${RestorePoints.historyOf(archive, range)}` : ""
  return `--${flag} v${version}${history}`
}

const refuse = (opened: Opened, flag: string, { alternatives, issue }: RestorePoints.Refusal) =>
  failCommand(
    [
      issue,
      ...opened.archive.backups
        .flatMap(({ issue: cause, name }) =>
          cause ? `the backup ${name} cannot be read: ${cause}` : []
        )
        .slice(0, 1),
      ...alternatives.map(
        ({ index, label, range, time }) =>
          `${label} is ${Moment.inBothZones(time)}; to use it, repeat the command with ${flagsFor(opened, range, index, flag)}`
      )
    ].join("\n")
  )

/** `flag` is the one that has given the moment. */
export const findTarget = Effect.fnUntraced(function* (
  opened: Opened,
  flag: string,
  moment: Moment.Moment | undefined,
  history: string | undefined
) {
  const target = RestorePoints.find(opened.archive, moment, history)
  if (moment !== undefined && "timeMs" in moment) {
    yield* note(`--${flag} is ${Moment.inBothZones(moment.timeMs)}`)
    // The cloud's clock may be ahead of this machine's.
    const latestMs = Math.max(
      yield* Clock.currentTimeMillis,
      "range" in target ? target.range.to.time : 0
    )
    if (moment.timeMs > latestMs)
      return yield* failCommand(
        `that time is in the future; check the date and the time zone, or leave out --${flag} for the latest moment`
      )
  }
  return "issue" in target ? yield* refuse(opened, flag, target) : target
})

export const replay = Effect.fnUntraced(function* (
  opened: Opened,
  flag: string,
  target: RestorePoints.Target,
  options: Replay.Options<UserError> = {}
) {
  const [show, checkMemory, json] = [yield* Progress.line, yield* memoryCheck, yield* JsonFlag]
  const { moment, range } = target
  const end = RestorePoints.compare(range.to, moment) <= 0 ? { version: range.to.index } : moment
  let distance: number | undefined
  return yield* Replay.replay<UserError>(opened.storage, target, {
    ...options,
    onFallback: (issue) =>
      note(`${issue}; starting from an earlier backup`).pipe(
        Effect.provideService(JsonFlag, json),
        Effect.andThen(options.onFallback?.(issue) ?? Effect.void)
      ),
    onProgress: (bytes, position) => {
      if (position === undefined) show(`loading: ${formatBytes(bytes)} of the backup`)
      else {
        const left = -RestorePoints.compare(position, end)
        distance = Math.max(distance ?? 1, left)
        show(
          `replaying: ${Math.floor(100 * (1 - left / distance))} %, at ${Moment.iso(position.time)}`
        )
      }
      return checkMemory(
        bytes,
        (heap) =>
          `a replay holds the whole database in memory, which does not fit into a heap of ${heap}; run this command with as much memory as a node has, and with NODE_OPTIONS=--max-old-space-size=MIB`
      )
    }
  }).pipe(
    Effect.catchTags({
      ReplayError: (refusal) => refuse(opened, flag, refusal),
      StorageError: ({ issue }) => failCommand(issue)
    })
  )
}, Effect.scoped)

/** The file exists within the scope. It takes the place of the state, so that a load does not double the memory. */
export const toFile = Effect.fnUntraced(function* (opened: Opened, target: RestorePoints.Target) {
  const { bytes, state } = yield* replay(opened, "at", target)
  const pinned = flagsFor(opened, target.range, state.index)
  yield* note(
    `taking version ${formatNumber(state.index)}, written at ${Moment.inBothZones(state.time)}: ${pinned}`
  )
  yield* Effect.forEach(caveats(opened, target), note)
  const path = yield* Files.toTemporary(Progress.ofBytes(bytes, "saving")).pipe(
    Effect.catch(({ message }) =>
      failCommand(`${message}; set TMPDIR to a folder with room for a backup`)
    )
  )
  return { path, pinned }
})

const notCurrent = {
  abandoned: "this history was abandoned when the cloud's data folders were set back",
  clone: "this is the history of a clone",
  replaced: "this is the history of a cloud that a restore has since replaced"
}

/** A history that ends earlier counts too: it may have gone on after the state from which this one began (CB27). */
const otherHistories = ({ archive }: Opened, range: LogArchive.Range) =>
  RestorePoints.otherHistories(archive, range).map((other) => {
    const [{ bases, chain, to }, status] = [other, RestorePoints.statusOf(archive, other)]
    const choice = chain
      ? `the storage with --history ${RestorePoints.historyOf(archive, other)}`
      : `STORAGE/${keysOf(bases[0]!.name).bytes}`
    return `another history (${status}) goes on until ${Moment.iso(to.time)} (v${to.index}), and may have writes that this one lacks; to take it, restore ${choice}`
  })

const caveats = (opened: Opened, { moment, range }: RestorePoints.Target) => {
  const { archive } = opened
  const status = RestorePoints.statusOf(archive, range)
  const lines = status === "current" ? [] : [notCurrent[status]]
  lines.push(...otherHistories(opened, range))
  if (RestorePoints.compare(range.to, moment) > 0) return lines
  lines.push(
    `the archived log ends there. Either the cloud made no later writes, or it has not uploaded them; if it still runs, "distri stats" shows its lag`
  )
  for (const { atMs, issue, isVerified, name, position } of archive.backups)
    if (isVerified && position === undefined && atMs > range.to.time)
      lines.push(
        `the backup ${name} has a later date, but cannot be read${issue ? `: ${issue}` : ""}`
      )
  return lines
}

/** Like `otherHistories`, for a backup that is restored without the log. */
export const historiesBeside = (opened: Opened, backup: string) =>
  RestorePoints.allRanges(opened.archive)
    .filter(({ bases }) => bases.some(({ name }) => name === backup))
    .flatMap((range) => otherHistories(opened, range))

/** The restorable ranges and the gaps between them, the newest first. */
export const describeRanges = ({ archive }: Opened) => {
  const rows = RestorePoints.allRanges(archive).flatMap((range, at, all) => {
    const [{ bases, chain, cloud, to, from }, newer] = [range, all[at - 1]]
    const status = RestorePoints.statusOf(archive, range)
    const history = `${RestorePoints.historyOf(archive, range)} (${status})`
    const row = { history, from, to, versions: `v${from.index} to v${to.index}` }
    const next = newer?.cloud === cloud && status !== "abandoned" ? newer.from : undefined
    const gap = { history, from: to, versions: "none: a gap in the log" }
    if (chain && LogArchive.holeAfter(chain, bases[0]!))
      return [
        { ...gap, to: next ?? chain.last!.to, versions: `${gap.versions} (missing segment)` },
        row
      ]
    return next && (to.time < next.time || to.index + 1 < next.index)
      ? [{ ...gap, to: next }, row]
      : [row]
  })
  return table(rows, {
    HISTORY: ({ history }) => history,
    FROM: ({ from }) => Moment.iso(from.time),
    TO: ({ to }) => Moment.iso(to.time),
    RESTORABLE: ({ versions }) => versions
  })
}

/** What the JSON listing adds to a backup. */
export const rangeAround = ({ archive }: Opened, backup: string) => {
  const range = RestorePoints.allRanges(archive).find(
    ({ bases, chain }) => chain !== undefined && bases.some(({ name }) => name === backup)
  )
  if (range === undefined) return {}
  const [from, to] = [range.from, range.to].map(({ index, time }) => ({
    version: index,
    time: Moment.iso(time)
  }))
  return { restorable: { history: RestorePoints.historyOf(archive, range), from, to } }
}
