/** `distri restore --changes`: counts what the archived log has changed, to find the moment before a mistake (CB15). */
import type { Position } from "@distri/features/backup/pure/StoredBackups"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import { compare } from "@distri/features/backup/pure/RestorePoints"
import type { Effects } from "@distri/store/apply/apply"
import * as Tree from "@distri/store/tree/Tree"
import type * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import { optionalFlag, textFlag } from "../terminal/Flags.ts"
import { formatNumber, note, notFound, reportAll } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Archived from "./archived.ts"
import * as Moment from "./moment.ts"

export const flags = {
  since: textFlag(
    "since",
    "MOMENT",
    "The start of the period for --changes. Default: an hour before its end"
  ),
  until: textFlag(
    "until",
    "MOMENT",
    "The end of the period for --changes. Default: the latest moment"
  ),
  per: optionalFlag(
    Flag.Literals("per", ["hour", "minute", "second", "version"]),
    "The interval that each row of --changes covers. Default: minute"
  )
}

const periodsMs = { hour: 3_600_000, minute: 60_000, second: 1000, version: 1 }
const rowsMax = 20_000

interface Row extends Record<"added" | "updated" | "deleted" | "expired", number> {
  readonly time: string
  readonly collection: string
  dropped: boolean
  /** The last version without these changes. */
  readonly versionBefore: number
}

export const list = Effect.fnUntraced(function* (
  opened: Archived.Opened,
  { per = "minute", ...window }: Command.Command.Config.Infer<typeof flags>,
  names: ReadonlyArray<string>,
  history: string | undefined
) {
  const given = yield* Archived.parseMoment("since", window.since)
  const until = yield* Archived.parseMoment("until", window.until)
  const target = yield* Archived.findTarget(opened, "until", until, history)
  const { from, to } = target.range
  const since = given ?? defaultSince(until, to)
  if (since === undefined) return yield* failCommand("--until with a version needs --since")
  if (compare(to, since) < 0)
    return yield* note(
      `the archived log ends before --since, with v${to.index} at ${Moment.inBothZones(to.time)}`
    )
  // A backup already has the changes of its own moment.
  const before = "version" in since ? { version: since.version - 1 } : { timeMs: since.timeMs - 1 }
  const isCut = compare(from, before) > 0
  const rows = new Map<string, Row>()
  const outcome = yield* Effect.result(
    Archived.replay(opened, "until", target, {
      since: isCut ? { version: from.index } : before,
      onChanges: (entry, changes) => {
        if (compare(entry, since) >= 0 && rows.size <= rowsMax)
          count(rows, per, names, entry, changes)
      },
      onFallback: () => Effect.sync(() => rows.clear())
    })
  )
  if (rows.size > rowsMax)
    return yield* failCommand(
      `there are more than ${formatNumber(rowsMax)} rows; narrow them with --since, --until, --collection or --per`
    )
  yield* show([...rows.values()], per)
  const { state } = yield* Effect.fromResult(outcome)
  const known = new Set(Array.from(Tree.entries(state.collections), ([name]) => name))
  for (const { collection } of rows.values()) known.add(collection)
  const start = isCut
    ? Moment.iso(from.time)
    : "version" in since
      ? `v${since.version}`
      : Moment.iso(since.timeMs)
  yield* note(
    `${rows.size === 0 ? "there are no" : "these are the"} changes from ${start} to ${Moment.iso(state.time)}; ${isCut ? "the restorable range begins there, and --until selects an earlier range" : "--since and --until select another period"}`
  )
  for (const name of names.filter((each) => !known.has(each)))
    yield* notFound(
      "collection in that period named",
      name,
      [...known].filter((each) => !isSystemCollection(each))
    )
  if (rows.size > 0)
    yield* note(
      `to undo a row, restore its VERSION BEFORE with ${Archived.flagsFor(opened, target.range, "NUMBER")}${per === "version" ? "" : "; to split the rows, add --per second or --per version"}`
    )
})

const defaultSince = (until: Moment.Moment | undefined, end: Position): Moment.Moment | undefined =>
  until !== undefined && "version" in until
    ? undefined
    : { timeMs: Math.min(end.time, until?.timeMs ?? Infinity) - periodsMs.hour }

const count = (
  rows: Map<string, Row>,
  per: keyof typeof periodsMs,
  names: ReadonlyArray<string>,
  { index, time }: Position,
  changes: Effects["changes"]
) => {
  const startMs = time - (time % periodsMs[per])
  for (const { collection, kind } of changes) {
    if (names.length === 0 ? isSystemCollection(collection) : !names.includes(collection)) continue
    const key = `${per === "version" ? index : startMs} ${collection}`
    let row = rows.get(key)
    if (row === undefined) {
      const none = { added: 0, updated: 0, deleted: 0, expired: 0, dropped: false }
      row = { time: Moment.iso(startMs), collection, ...none, versionBefore: index - 1 }
      rows.set(key, row)
    }
    if (kind === "dropped") row.dropped = true
    else row[kind] += 1
  }
}

const show = (rows: ReadonlyArray<Row>, per: keyof typeof periodsMs) => {
  const zone = Moment.localZone()
  const length = { hour: 16, minute: 16, second: 19, version: 23 }[per]
  return reportAll(rows, {
    TIME: ({ time }) => `${time.slice(0, length)}Z`,
    LOCAL: ({ time }) => Moment.local(Date.parse(time), zone).slice(11, length),
    COLLECTION: ({ collection, dropped }) => (dropped ? `${collection} (dropped)` : collection),
    ADDED: ({ added }) => added,
    UPDATED: ({ updated }) => updated,
    DELETED: ({ deleted }) => deleted,
    EXPIRED: ({ expired }) => expired,
    "VERSION BEFORE": ({ versionBefore }) => `v${versionBefore}`
  })
}
