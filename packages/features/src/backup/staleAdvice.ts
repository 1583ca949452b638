/** Tells the operator of a node that is behind its backup both states, and the command for each choice (CB24, CB26). */
import * as DateTime from "effect/DateTime"
import type { Latest } from "./pure/Staleness.ts"
import type { Position } from "./pure/StoredBackups.ts"

interface Conflict {
  /** The value of the option `abandon` that chooses `own`. */
  readonly id: string
  readonly own: Position
  readonly stored: Latest
  readonly isReplaced?: boolean
  /** `own` went on from an earlier state of the stored history. */
  readonly hasDiverged: boolean
}

/** Where the node's data is. */
export interface Place {
  readonly data?: string | undefined
  readonly engine?: unknown
}

const describe = ({ index, time }: Position) =>
  `version ${index}, written at ${DateTime.formatIso(DateTime.makeUnsafe(time))}`

const restore = (data: string) =>
  `run "distri restore STORAGE --data ${data}" for each node, with STORAGE as in DISTRI_STORAGE`

const abandon = (id: string) =>
  `and give up the storage's later writes, start the nodes with DISTRI_ABANDON=${id} (the option abandon)`

const storageHas = ({ isReplaced, stored }: Conflict) =>
  `The storage has ${describe(stored)}${isReplaced ? ", of a restored cloud that has replaced this one" : ""}.`

const divergence = ({ hasDiverged }: Conflict, subject: string) =>
  hasDiverged
    ? [
        `The two have diverged: ${subject} went on without the storage's last writes, so each may have writes that the other lacks, whichever version is higher.`
      ]
    : []

export const staleCloud = (conflict: Conflict, { data, engine }: Place) =>
  engine ? staleEngine(conflict) : staleFolder(conflict, data)

const staleEngine = (conflict: Conflict) =>
  [
    `this cloud is behind its own backup: the storage has writes that the engine lacks. The engine may have been restored to an earlier state, or a copy of it may have used the same storage.`,
    `The engine is at version ${conflict.own.index}, without those writes.`,
    storageHas(conflict),
    ...divergence(conflict, "the engine"),
    `To continue from the storage, stop all nodes, run "distri engine copy --from STORAGE --to URL" with a new schema or stream in URL, and start the nodes on that.`,
    `To continue from the engine, ${abandon(conflict.id)}.`
  ].join("\n")

const staleFolder = (conflict: Conflict, data = "FOLDER") =>
  [
    `this cloud is behind its own backup: the storage has writes that the data folder lacks. The folder may be an old disk snapshot or copy, or a copy of it may have used the same storage.`,
    // Its log time is that of this start, and would make the folder look newer than the storage.
    `The data folder has version ${conflict.own.index}.`,
    storageHas(conflict),
    ...divergence(conflict, "the data folder"),
    `If the current data folder still exists, start the node with that folder.`,
    `To continue from the storage, stop all nodes, move their data folders away, and ${restore(data)}.`,
    `To continue from the data folder, ${abandon(conflict.id)}.`
  ].join("\n")

export const staleRestore = (conflict: Conflict, file: string, data = "FOLDER") =>
  [
    `the backup in restore (DISTRI_RESTORE) is behind the storage, so this node does not start a cloud from it.${conflict.hasDiverged ? "" : " The setting may be left over from an earlier restore."}`,
    `${file} has ${describe(conflict.own)}.`,
    storageHas(conflict),
    ...divergence(conflict, "the cloud of the file"),
    `To continue from the storage, unset DISTRI_RESTORE, and ${restore(data)}.`,
    `To continue from the file, ${abandon(conflict.id)}.`
  ].join("\n")

export const abandoned = (stored: Latest) =>
  `this cloud continues without the later writes in its storage, up to ${describe(stored)}; "distri restore STORAGE" lists that history until retention deletes it`

export const unchecked = (cause: string) =>
  `backups wait until this node has compared its data with the storage, and it stops if the storage is newer: ${cause}`

export const uncheckedRestore = (file: string, cause: string, data = "FOLDER") =>
  `${file} may be behind the storage, which cannot be read: ${cause}. To restore the file regardless, unset DISTRI_RESTORE, and run "distri restore ${file} --data ${data}"`
