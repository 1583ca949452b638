/** The reasons why `DiskStorage` refuses to open a data folder. The folder is left unchanged. */
import * as Schema from "effect/Schema"

/**
 * `file` is damaged at `offset`, and no other node is known to have a copy of the log.
 *
 * @category errors
 */
export class LogDamaged extends Schema.TaggedError<LogDamaged>()("LogDamaged", {
  file: Schema.String,
  offset: Schema.Number,
  problem: Schema.String
}) {
  override get message() {
    return `${this.file} is damaged at byte ${this.offset} (${this.problem}), and no other node is known to hold this log; if other nodes vote in this cloud, move the folder away, and this node rejoins as a new member; if it is the only voter, restore a backup of the folder (what was written since is lost), or move it away to begin with an empty log`
  }
}

/**
 * The folder belongs to another cloud or another node; `of` says which. `expected` is the configured name,
 * and `found` is the name stored in the folder.
 *
 * @category errors
 */
export class ForeignFolder extends Schema.TaggedError<ForeignFolder>()("ForeignFolder", {
  directory: Schema.String,
  of: Schema.Literals(["cloud", "node"]),
  expected: Schema.String,
  found: Schema.String
}) {
  override get message() {
    const remedy =
      this.of === "cloud"
        ? "correct the name"
        : `if this is the same node at a new address, start it with name: "${this.found}" (DISTRI_NAME if it is configured by environment variables)`
    return `${this.directory} belongs to the ${this.of} "${this.found}", not to "${this.expected}"; choose another folder, or ${remedy}`
  }
}

/**
 * A newer release wrote the file, in a format that this release cannot read. `found` is the file's format
 * version, and `known` the newest that this release reads.
 *
 * @category errors
 */
export class NewerFormat extends Schema.TaggedError<NewerFormat>()("NewerFormat", {
  file: Schema.String,
  found: Schema.Number,
  known: Schema.Number
}) {
  override get message() {
    return `${this.file} has format ${this.found}, and this release knows up to ${this.known}; install the release that wrote it, or a newer one`
  }
}

/** @category errors */
export type StorageOpenError = LogDamaged | ForeignFolder | NewerFormat
