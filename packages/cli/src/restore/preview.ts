/** Shows what a restore into a running cloud would change, and gets the operator's confirmation (BK30). */
import * as Effect from "effect/Effect"
import { openSync } from "node:fs"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { ReadStream } from "node:tty"
import type { Source } from "./backupSource.ts"
import { type Columns, note, plural } from "../terminal/Output.ts"
import { failCommand, StandardStreams } from "../terminal/Program.ts"

export interface Confirmation {
  readonly dryRun: boolean
  readonly yes: boolean
  /** Set if the backup is a moment of an archived log. */
  readonly replayed?: Source["replayed"]
}

export interface Row extends Record<"add" | "replace" | "delete" | "same" | "leave", number> {
  readonly collection: string
}

export const columns: Columns<Row> = {
  COLLECTION: (row) => row.collection,
  ADD: (row) => row.add,
  REPLACE: (row) => row.replace,
  DELETE: (row) => row.delete,
  SAME: (row) => row.same,
  LEAVE: (row) => row.leave
}

export const countChanges = (rows: ReadonlyArray<Row>) =>
  rows.reduce((sum, row) => sum + row.add + row.replace + row.delete, 0)

/** Empty if there are no `ids`. */
export const hint = (collection: string, ids: ReadonlySet<string>, action: string) => {
  const [first] = ids
  return first === undefined
    ? []
    : [`${collection}: ${plural(ids.size, "document")}, such as ${first}, to ${action}`]
}

/** Ends a preview. Returns false in a dry run, and fails unless `--yes` confirms a fixed moment (CB14). */
export const confirmByFlag = Effect.fnUntraced(function* (
  total: number,
  { dryRun, replayed, yes }: Confirmation
) {
  if (yes && !replayed?.isMoving)
    return yield* Effect.as(note("applying these changes, as --yes confirms them"), true)
  const advice = replayed?.isMoving
    ? `nothing was changed yet. This moment moves with the clock, so confirm it by its version: ${replayed.pinned} --yes`
    : "confirm with --yes"
  const message = `this would change ${plural(total, "document")}; ${advice}`
  if (!dryRun) return yield* failCommand(message)
  return yield* Effect.as(note(`${message} in place of --dry-run`), false)
})

/** The operator's keyboard, within the scope, or undefined without a terminal. */
export const openKeyboard = Effect.fnUntraced(function* (isBackupOnStdin: boolean) {
  const { stderr, stdin } = yield* StandardStreams
  if (!stderr.isTTY) return undefined
  if (!isBackupOnStdin) return stdin.isTTY ? stdin : undefined
  return yield* Effect.acquireRelease(
    Effect.try((): Readable => new ReadStream(openSync("/dev/tty", "r"))),
    (keyboard) => Effect.sync(() => keyboard.destroy())
  ).pipe(Effect.orElseSucceed(() => undefined))
})

/** Fails unless the answer is yes. */
export const confirmByPrompt = Effect.fnUntraced(function* (total: number, keyboard: Readable) {
  const { stderr } = yield* StandardStreams
  stderr.write(`Restore, and change ${plural(total, "document")} of the running cloud? [y/N] `)
  const answer = yield* Effect.callback<string>((resume) => {
    const reader = createInterface({ input: keyboard, terminal: false })
    let typed = ""
    reader.once("close", () => resume(Effect.succeed(typed)))
    reader.once("line", (line) => {
      typed = line
      reader.close()
    })
    return Effect.sync(() => reader.close())
  })
  if (!/^y(es)?$/i.test(answer.trim()))
    return yield* failCommand("nothing was restored; to confirm, answer y or add --yes")
})
