/**
 * Keeps a mutation of a page from taking effect after a later one (UI6).
 *
 * A gateway runs them in their order. But one that the page has given up may still be on its way, through another
 * gateway or into the log. So each commit begins with a *fence*: an empty mutation under the key of the page. The
 * store takes that only with a higher `seq` than the last, and otherwise commits nothing behind it.
 *
 * A fence stays if the mutation behind it conflicts. So a position has a range of numbers, one for each attempt.
 */
import * as Mutations from "@distri/store/apply/mutations"
import type { Mutation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import type { Position } from "@distri/rpc/request/Position"
import { toCommit } from "../transaction/batch.ts"

/** More than fit into a call's timeout. With `keyOf`, it is a stored format. */
const attemptsMax = 2 ** 23

/** No key of a call has this form (`outcomes.ts`). */
export const keyOf = ({ page }: Position): string => `page/${page}`

/** What the next commit begins with. Undefined if `state` shows that a later mutation has overtaken this one. */
export const next = (state: State, position: Position): ReadonlyArray<Mutation> | undefined => {
  const key = keyOf(position)
  const first = position.seq * attemptsMax
  const seq = Math.max(first, (Mutations.find(state, key)?.mutation?.seq ?? 0) + 1)
  return seq < first + attemptsMax
    ? [{ key, seq, fingerprint: 0, ...toCommit(), outcome: "" }]
    : undefined
}

/** Whether `state` shows a fence of this position, or of a later one. */
export const isUsed = (state: State, position: Position): boolean =>
  next(state, position)?.[0]!.seq !== position.seq * attemptsMax
