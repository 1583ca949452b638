/** The state of the continuous backup (CB20). */
import type { Status } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { dateTime, elapsed } from "./format.ts"
import { cell, muted, section, table } from "./widgets.ts"

/** Returns undefined without continuous backup. */
export const archiveSection = ({ archive }: Status) => {
  if (archive === undefined) return undefined
  const { archiveLagMs, gap, restorable } = archive
  return section(
    "archive",
    "Continuous backup",
    archiveLagMs ? `lag: ${elapsed(archiveLagMs)}` : "no lag",
    restorable === undefined
      ? muted("Nothing can be restored until the first backup is stored.")
      : table(
          ["Period", "From", "To"],
          [
            periodRow("Restorable", restorable),
            ...(gap === undefined ? [] : [periodRow("▲ Gap, not restorable", gap)])
          ]
        )
  )
}

const periodRow = (name: string, { fromMs, toMs }: Record<"fromMs" | "toMs", number>) =>
  h("tr", {}, cell(name), timeCell(fromMs), timeCell(toMs))

const timeCell = (atMs: number) => cell(dateTime(new Date(atMs).toISOString()))
