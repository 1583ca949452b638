/**
 * Decides which one cloud may delete from a storage (SO7).
 *
 * A restored cloud cannot know whether it replaces its original, or is a copy beside it. So it enters itself as the
 * heir, and waits. An owner that still runs sees that, and lists it as a copy. Otherwise the heir becomes the owner.
 * Writes of the record may overwrite each other, since each node repeats its step every minute.
 *
 * No date decides. Each node of the heir counts for itself how long it has seen the entry stay without an answer.
 */
import * as Schema from "effect/Schema"

/** A stored format. */
export const Ownership = Schema.Struct({
  owner: Schema.String,
  /** `sinceMs` tells one entry from the next. */
  heir: Schema.optionalKey(Schema.Struct({ cloud: Schema.String, sinceMs: Schema.Number })),
  copies: Schema.Array(Schema.String)
})
export type Ownership = typeof Ownership.Type

export type Role = "owner" | "heir" | "copy"

export const key = "owner.json"

/** How long a node has seen the same entry of an heir. `lookedAtMs` is monotonic time. */
export interface Silence {
  readonly heir: Ownership["heir"]
  readonly lookedAtMs: number
  readonly rounds: number
}

const heirWaitRounds = 10

/** Adds a look at the record. A longer gap counts as one round: the owner may not have reached the storage either. */
export const look = (
  last: Silence | undefined,
  record: Ownership | undefined,
  lookedAtMs: number,
  roundMs: number
): Silence => {
  const heir = record?.heir
  if (
    last?.heir === undefined ||
    last.heir.cloud !== heir?.cloud ||
    last.heir.sinceMs !== heir.sinceMs
  )
    return { heir, lookedAtMs, rounds: 0 }
  const rounds = last.rounds + Math.min(1, (lookedAtMs - last.lookedAtMs) / roundMs)
  return { heir, lookedAtMs, rounds }
}

/** The clouds that may have owned the storage, the latest first. */
export const succession = (record: Ownership | undefined): ReadonlyArray<string> =>
  record === undefined ? [] : [...record.copies, record.owner].toReversed()

/** Returns the role of `cloud`, and the record to store if that has changed. */
export const step = (
  record: Ownership | undefined,
  cloud: string,
  nowMs: number,
  silence?: Silence
): readonly [Role, Ownership?] => {
  if (record === undefined) return ["owner", { owner: cloud, copies: [] }]
  const { copies, heir, owner } = record
  if (owner === cloud)
    return heir === undefined ? ["owner"] : ["owner", { owner, copies: [...copies, heir.cloud] }]
  if (copies.includes(cloud)) return ["copy"]
  if (heir?.cloud !== cloud) return ["heir", { ...record, heir: { cloud, sinceMs: nowMs } }]
  return (silence?.rounds ?? 0) < heirWaitRounds
    ? ["heir"]
    : ["owner", { owner: cloud, copies: [...copies, owner] }]
}
