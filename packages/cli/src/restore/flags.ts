/** The flags of `distri restore`, and which of them go together. */
import type * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import { unchecked } from "../db/checks.ts"
import {
  argument,
  booleanFlag,
  listFlag,
  optionalFlag,
  repeatableFlag,
  textFlag
} from "../terminal/Flags.ts"
import * as Archived from "./archived.ts"
import * as Changes from "./changes.ts"

export const restoreFlags = {
  location: argument(
    "FILE",
    "A file from distri backup, - for standard input, or a storage location (a folder, or s3://BUCKET/PREFIX) to restore its latest state"
  ),
  ...Archived.flags,
  changes: booleanFlag(
    "changes",
    "Only lists the changes per minute and collection, to find the point in time for --at"
  ),
  window: Changes.flags,
  check: booleanFlag("check", "Only verifies the backup, and lists its collections"),
  data: repeatableFlag("data", "DIR", "New cloud: prepares this empty data folder of a node"),
  all: booleanFlag("all", "Running cloud: restores all collections"),
  names: listFlag("collection", "NAME", "Running cloud: restores these collections"),
  newName: textFlag("as", "NAME", "Restores one collection under another name"),
  filter: textFlag(
    "filter",
    "FILTER",
    "Restores only the matching documents, and those deleted with them by cascade. Replaces stored documents, unless --on-conflict is keep"
  ),
  fields: listFlag(
    "field",
    "PATH",
    "Restores only these fields of one collection's existing documents, and keeps later changes to other fields"
  ),
  dryRun: booleanFlag("dry-run", "Running cloud: only shows what would change"),
  yes: booleanFlag(
    "yes",
    "Confirms the changes. Without it, --filter, --field, and --at with --collection only show a preview. Other restores ask on a terminal, and otherwise act at once"
  ),
  onConflict: optionalFlag(
    Flag.Literals("on-conflict", ["fail", "keep", "replace"]),
    "What to do if a document with the same id exists. Default: fail, but replace with --filter, or for a collection from an archived log"
  ),
  drop: booleanFlag(
    "drop",
    "Also deletes documents that are not in the backup, from each restored collection or among the matches of --filter"
  ),
  restoreAccess: booleanFlag(
    "restore-access",
    "Lets a partial restore bring back memberships, roles, invitations, sessions, API keys and passwords, even revoked ones"
  ),
  skipTriggers: listFlag(
    "skip-trigger",
    "COLLECTION.NAME",
    "A partial restore does not fire these triggers, such as one that has already counted the documents"
  ),
  runTriggers: listFlag(
    "run-trigger",
    "COLLECTION.NAME",
    "A partial restore fires these triggers even if they count a document again, as an audit log should"
  ),
  rewinds: listFlag(
    "rewind",
    "COLLECTION",
    "A partial restore overwrites these collections even if triggers may have written them for changes that stay"
  ),
  unchecked
}

export type RestoreFlags = Command.Command.Config.Infer<typeof restoreFlags>

export const findConflict = (flags: RestoreFlags): string | undefined => {
  const { all, check, data, drop, filter, names, newName, onConflict: conflicts, yes } = flags
  const ofFields = flags.fields.length > 0 ? findFieldConflict(flags) : undefined
  if (ofFields !== undefined) return ofFields
  if ([check, data.length > 0, all, names.length > 0].filter(Boolean).length !== 1)
    return filter === undefined
      ? "give exactly one of: --data DIR (new cloud), --all (running cloud), --collection NAME (running cloud), --check"
      : "--filter needs either --all or --collection NAME"
  if (newName !== undefined && names.length !== 1) return "--as needs exactly one --collection"
  if (data.length > 0 && (drop || conflicts))
    return "--drop and --on-conflict are for a running cloud; leave them out with --data"
  if (filter !== undefined && (check || data.length > 0 || newName !== undefined))
    return "--filter is for a running cloud, and goes with neither --check, --data nor --as"
  if (filter !== undefined && conflicts === "fail")
    return "with --filter, --on-conflict is keep or replace"
  if ((yes || flags.dryRun) && (check || data.length > 0))
    return "--yes and --dry-run are for a running cloud; leave them out with --check and --data"
  for (const name of flags.runTriggers.filter((each) => flags.skipTriggers.includes(each)))
    return `give ${name} to only one of --run-trigger and --skip-trigger`
  if (yes && flags.dryRun)
    return "--dry-run changes nothing, and --yes confirms changes; give only one of them"
  return drop && conflicts && filter === undefined
    ? "--drop deletes every stored document, whatever --on-conflict says; give only one of them"
    : undefined
}

/** Whether a restore from an archived log needs `--yes` even without `--filter` (CB14). */
export const rewindsCollections = (flags: RestoreFlags) =>
  flags.names.length > 0 && flags.newName === undefined && flags.onConflict !== "fail"

const findFieldConflict = ({ drop, fields, names, newName, onConflict }: RestoreFlags) => {
  if (names.length !== 1) return "--field needs exactly one --collection"
  if (drop || (newName ?? onConflict) !== undefined)
    return "--field only updates existing documents; leave out --drop, --as and --on-conflict"
  return fields.includes("_id") ? "an _id never changes; leave it out of --field" : undefined
}
