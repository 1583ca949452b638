/** Compares what was written, what was seen, and what is stored. */
import { count, type Copy, differences } from "./Parcel.ts"
import type { Watcher } from "./Watcher.ts"
import type { Change, Writer } from "./Writer.ts"

/** Returns the mismatches between the watcher's events and the writer's changes. */
export const events = (watcher: Watcher, writer: Writer): ReadonlyArray<string> => {
  const first = watcher.events[0]?.version ?? 0
  const seen = names(watcher.events)
  // Writes from before the watch started are part of its initial documents.
  const written = names(writer.changes.filter(({ version }) => version >= first))
  const missed = Array.from(written).filter((name) => !seen.has(name)).length
  const invented = Array.from(seen).filter((name) => !written.has(name)).length
  const twice = watcher.events.length - seen.size
  return [
    ...watcher.issues.slice(0, shownMax),
    ...issueIfAny(Math.max(0, watcher.issues.length - shownMax), "more of this kind"),
    ...issueIfAny(missed, "writes were never seen"),
    ...issueIfAny(invented, "changes were seen but never written"),
    ...issueIfAny(twice, "changes were seen twice")
  ]
}

const shownMax = 3

/** Reports how many parcels differ between two copies. */
export const copies = (one: Copy, other: Copy, what: string): ReadonlyArray<string> =>
  issueIfAny(differences(one, other), `parcels differ: ${what}`)

export const issueIfAny = (number: number, what: string): ReadonlyArray<string> =>
  number === 0 ? [] : [`${count(number)} ${what}`]

/** Identifies each change by id and version. A document changes at most once per version. */
const names = (changes: ReadonlyArray<Change>) =>
  new Set(changes.map(({ id, version }) => `${id} at ${version}`))
