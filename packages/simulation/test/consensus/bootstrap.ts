/** Builds the state from which the initial voters of a simulated cluster start. */
import { withVoters } from "@distri/raft/membership/Configuration"
import { bootstrapState, type Restored } from "@distri/raft/Restored"

/** The initial disk contents: an empty snapshot at `index`, with `voterCount` voters in its configuration. */
export const initialVoterState = (voterCount: number, index: number): Restored => {
  // An id is `name/incarnation`, as `Process` builds it. All nodes start in their first incarnation.
  const incarnationIds = Array.from({ length: voterCount }, (_, n) => `n${n + 1}/1`)
  const { hardState, snapshot, entries } = bootstrapState(withVoters(incarnationIds))
  return {
    hardState: { ...hardState, commit: index },
    // `Disk` stores the snapshot's contents under `reference`. The digest is a placeholder.
    snapshot: { ...snapshot, index, reference: "founding", digest: String(index) },
    entries
  }
}
