/**
 * Decides which one cloud may delete from a storage (SO7).
 *
 * A restored cloud cannot know whether it replaces its original, or is a copy beside it. So it enters itself as the
 * heir, and waits. An owner that still runs sees that, and lists it as a copy. Otherwise the heir becomes the owner.
 * Writes of the record may overwrite each other, since each node repeats its step every minute.
 */
import * as Schema from "effect/Schema"

/** A stored format. */
export const Ownership = Schema.Struct({
  owner: Schema.String,
  heir: Schema.optionalKey(Schema.Struct({ cloud: Schema.String, sinceMs: Schema.Number })),
  copies: Schema.Array(Schema.String)
})
export type Ownership = typeof Ownership.Type

export type Role = "owner" | "heir" | "copy"

const heirWaitMs = 10 * 60_000

/** Returns the role of `cloud`, and the record to store if that has changed. */
export const step = (
  record: Ownership | undefined,
  cloud: string,
  nowMs: number
): readonly [Role, Ownership?] => {
  if (record === undefined) return ["owner", { owner: cloud, copies: [] }]
  const { copies, heir, owner } = record
  if (owner === cloud)
    return heir === undefined ? ["owner"] : ["owner", { owner, copies: [...copies, heir.cloud] }]
  if (copies.includes(cloud)) return ["copy"]
  if (heir?.cloud !== cloud) return ["heir", { ...record, heir: { cloud, sinceMs: nowMs } }]
  return nowMs - heir.sinceMs < heirWaitMs
    ? ["heir"]
    : ["owner", { owner: cloud, copies: [...copies, owner] }]
}
