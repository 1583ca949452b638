/** Compares what a leader has adopted for an entry with what a follower computes from the entry's bytes (FN61). */
import { isDeepStrictEqual } from "node:util"
import { decodeAll } from "../database/src/node/replica/replica.ts"
import type { LogEntry } from "../log/src/protocol/ReplicatedLog.ts"
import { type Applied, apply } from "../store/src/apply/apply.ts"
import { digest } from "../store/src/state/Digest.ts"
import type { State } from "../store/src/state/State.ts"

export { OnAdopted } from "../database/src/node/replica/replica.ts"

/** The digest covers the documents, the outcomes and the builds. The rest is derived data and effects. */
const summaryOf = ({ changes, largeSearches = [], result, state }: Applied) => ({
  digest: digest(state),
  footprints: [state.footprint, state.keysFootprint, state.keyOrder.size],
  result,
  changes,
  largeSearches: largeSearches.length
})

const show = (value: unknown) => JSON.stringify(value).slice(0, 500)

/** Returns a description, or undefined if both agree. */
export const differenceOf = (
  before: State,
  entry: LogEntry,
  adopted: Applied
): string | undefined => {
  const { issue, supported } = decodeAll([entry])
  if (issue !== undefined) return issue
  const [own, followers] = [summaryOf(adopted), summaryOf(apply(before, supported[0]!))]
  const part = (Object.keys(own) as Array<keyof typeof own>).find(
    (name) => !isDeepStrictEqual(own[name], followers[name])
  )
  return (
    part &&
    `for entry ${entry.index}, the leader has adopted the ${part} ${show(own[part])}, and a follower computes ${show(followers[part])}`
  )
}
