/**
 * Runs the search for stale views (`staleViews.ts`), for which all live results wait, and keeps it short (FA4).
 *
 * A change is tested against each range that it may touch, and one user can have thousands. So each test is charged
 * to the user or address that has subscribed. One whose tests have taken `testsMaxMs`, on a node that others use too,
 * gets no more in this search: its other candidates count as stale, and run again in its own time.
 */
import * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { background, isVisitor, Task } from "@distri/rpc/admission/task"
import type { View } from "./pure/Subscribers.ts"
import type { Job } from "./liveRunner.ts"
import type { Tester } from "../queries/readSet.ts"
import type { StaleViews } from "./staleViews.ts"

const testsMaxMs = 5

const partyOf = ({ members }: View<Job>) => members.values().next().value?.party ?? background

/** The result has the time that the search has worked. */
export const make = (
  { pace, timeshare }: Pick<FunctionHost, "pace" | "timeshare">,
  stale: StaleViews<View<Job>>,
  hasSeveralParties: () => boolean
) => {
  const check = Work.fn(stale.check.bind(stale))
  return (state: State, oldestRun: number) => {
    const msByParty = new Map<string, number>()
    let testsMs = 0
    const tester: Tester<View<Job>> = (view, test) => {
      const party = partyOf(view)
      if (!isVisitor(party)) return test()
      const usedMs = msByParty.get(party) ?? 0
      if (usedMs >= testsMaxMs && hasSeveralParties()) return true
      const task = new Task(party, view.job.service._tag)
      const result = timeshare.run(task, test)
      msByParty.set(party, usedMs + task.ms)
      testsMs += task.ms
      return result
    }
    // A run that has waited for long is tested against all changes since, which is then most of the search.
    const late = stale.farBehind()
    const task = late
      ? new Task(partyOf(late), late.job.service._tag)
      : new Task(background, "live queries")
    task.mayRest = false
    return Effect.map(
      pace(() => check(state, oldestRun, tester), task),
      (found) => ({ found, ms: task.ms + testsMs })
    )
  }
}
