/** Builds the `FunctionHost` from the parts of a node's database. */
import * as Effect from "effect/Effect"
import { ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import type { FunctionHost } from "../FunctionHost.ts"
import type { Reads } from "./reads.ts"
import type { ChangeListener, Replica } from "./replica.ts"
import { shareBarrier } from "./sharedBarrier.ts"
import type { Writes } from "./writes.ts"

interface Parts {
  readonly followers: Set<ChangeListener>
  readonly onReserve: Set<Parameters<FunctionHost["onReserve"]>[0]>
  readonly reads: Reads
  readonly replica: Replica
  readonly writes: Writes
}

export const makeHost = Effect.fnUntraced(function* (
  { followers, onReserve, reads, replica, writes }: Parts,
  groupAt: FunctionHost["groupAt"],
  reserve: FunctionHost["reserve"]
) {
  const { documents, hurry } = yield* ReplicatedLog
  return {
    isExternal: documents !== undefined,
    current: replica.current,
    onState: replica.subscribe,
    onChanges: (listener) => void followers.add(listener),
    hurry: () => hurry?.(),
    stateFor: reads.stateFor,
    stateNow: reads.stateNow,
    latest: yield* shareBarrier(reads.stateFor),
    pace: reads.pacer.run,
    run: reads.run,
    recall: documents?.recall,
    observe: reads.observe,
    groupAt,
    commit: writes.commit,
    enableLanguage: writes.enableLanguage,
    reserve,
    onReserve: (listener) => void onReserve.add(listener)
  } satisfies FunctionHost
})
