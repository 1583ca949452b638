/**
 * Decides whether a database that has reached a limit accepts a write, from the write's net effect (FL1, FL2).
 *
 * A write that adds nothing of what the limit counts is always accepted. Sign-in, the progress of accepted work and
 * deletes that cascade in the background may exceed the limit by a reserve. New work may not, because one busy queue
 * would then use up the reserve. Accepted work gets half of it, because one workflow may take steps without end.
 */
import type { Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { amountsOf, type Limit } from "./Capacity.ts"

/** The size of the reserve, as a fraction of each limit. */
export const reserveRatio = 0.1

/** The states before and after the writes of one transaction. */
export interface DryRun {
  readonly before: State
  readonly after: State
  /** What the triggers of its deletes have written. If that counted, nobody could make room (TG15). */
  readonly exempt?: ReadonlySet<string> | undefined
}

const cascades = "distri--cascades-v1"

/** The collections to which a sign-in or a running workflow adds documents. The names are stored formats. */
const appendable = new Set([
  ...["session", "verification", "jwks", "deviceCode"].map((name) => `auth-${name}`),
  "distri-auth-mails",
  "distri-auth-dev-mails",
  "distri-rate-limiter",
  "distri--cluster-steps",
  "distri--cluster-replies"
])

export const mayAddTo = (collection: string): boolean => appendable.has(collection)

/** The reserve also covers updates of these, such as of a job or of an account's tokens. */
const isBookkeeping = (name: string) =>
  mayAddTo(name) || name.startsWith("distri--") || name.startsWith("auth-")

const amount = (collection: Collection | undefined, limit: Limit) =>
  collection === undefined ? 0 : amountsOf(collection)[limit]

const namesIn = ({ collections }: State) => Array.from(Tree.entries(collections), ([name]) => name)

/** `work` and `reserve` need the reserve: its first half, or any of it. */
export type Need = "nothing" | "work" | "reserve" | "room"

export const needOf = ({ after, before, exempt }: DryRun, limit: Limit): Need => {
  const growthOf = (name: string, of = limit) =>
    amount(Tree.get(after.collections, name), of) - amount(Tree.get(before.collections, name), of)
  let [total, outsideReserve, ofWork] = [0, 0, 0]
  for (const name of new Set([...namesIn(before), ...namesIn(after)])) {
    // The record of a cascade does not count, so that a tenant can be deleted even without a reserve (RF6).
    if (name === cascades) continue
    const growth = growthOf(name)
    if (growth > 0 && exempt?.has(name)) continue
    const isCovered = mayAddTo(name) || (isBookkeeping(name) && growthOf(name, "maxDocuments") <= 0)
    total += growth
    if (name.startsWith("distri--cluster-")) ofWork += growth
    outsideReserve += isCovered ? Math.min(0, growth) : growth
  }
  if (total <= 0) return "nothing"
  if (growthOf(cascades, "maxDocuments") > 0) return "reserve"
  if (outsideReserve > 0) return "room"
  return ofWork > 0 ? "work" : "reserve"
}

/**
 * Whether some of the reserve is left, if `used` of `max` is taken. One large write or a lowered limit can leave the
 * database far above the limit. The reserve then lasts until the collections that use it are as large as the reserve.
 */
export const isLeft = (
  state: State,
  limit: Limit,
  used: number,
  max: number,
  need: "work" | "reserve"
): boolean => {
  const bookkeeping = namesIn(state)
    .filter(isBookkeeping)
    .reduce((sum, name) => sum + amount(Tree.get(state.collections, name), limit), 0)
  return Math.min(used - max, bookkeeping) < reserveRatio * max * (need === "work" ? 0.5 : 1)
}
