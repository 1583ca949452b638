/** Builds the `FunctionHost` from the parts of a node's database. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { identity } from "effect/Function"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { background, Task } from "@distri/rpc/admission/task"
import { Shares } from "@distri/rpc/base/pure/Shares"
import { CurrentGate } from "../caller/Gate.ts"
import type { FunctionHost } from "./FunctionHost.ts"
import * as Censuses from "./upgrades/censuses.ts"
import * as ExternalSlots from "./writes/externalSlots.ts"
import type { MissingIndexes } from "./missingIndexes.ts"
import { OtherNodes } from "./replica/otherNodes.ts"
import type { Reads } from "./reads/reads.ts"
import { CurrentReferences } from "./references/references.ts"
import type { Limits } from "./replica/limits.ts"
import { type ChangeListener, isOwn, type Replica } from "./replica/replica.ts"
import { shareBarrier } from "./replica/sharedBarrier.ts"
import { CurrentTriggers } from "./triggers/triggers.ts"
import { makeWarn } from "./replica/warnings.ts"
import type { Writes } from "./writes.ts"

interface Parts {
  readonly followers: Set<ChangeListener>
  readonly onReserve: Set<Parameters<FunctionHost["onReserve"]>[0]>
  readonly isReserved: FunctionHost["isReserved"]
  readonly limits: Limits
  /** Only an optimistic commit has the reads on which `scanLimit.ts` enforces this limit. */
  readonly maxScanned: number | undefined
  readonly missingIndexes: MissingIndexes
  readonly reads: Reads
  readonly replica: Replica
  readonly writes: Writes
}

export const makeHost = Effect.fnUntraced(function* (
  parts: Parts,
  groupAt: FunctionHost["groupAt"],
  reserve: FunctionHost["reserve"]
) {
  const { followers, limits, missingIndexes, onReserve, reads, replica, writes } = parts
  const speculation =
    isOwn(replica) && parts.maxScanned === undefined ? replica.speculation : undefined
  const { documents, hurry, isFollower } = yield* ReplicatedLog
  const { showToOthers } = yield* OtherNodes
  const context = yield* Effect.context<never>()
  // An engine waits and retries, which the clock of a query does not allow.
  const withClock =
    documents === undefined
      ? identity
      : Effect.provideService(Clock.Clock, Context.get(context, Clock.Clock))
  const serial = parts.maxScanned === undefined ? documents?.serial : undefined
  const isOpen = () => !writes.throttle.isHolding() && serial!.isOpen()
  const externalSlots = serial && { ...ExternalSlots.make(serial, replica, limits), isOpen }
  const host = {
    isExternal: documents !== undefined,
    isFollower,
    current: replica.current,
    onState: replica.subscribe,
    onChanges: (listener) => void followers.add(listener),
    hurry: () => hurry?.(),
    stateFor: reads.stateFor,
    stateNow: reads.stateNow,
    latest: yield* shareBarrier(reads.stateFor),
    pace: reads.pacer.run,
    run: (begin, task = new Task(background, "Distri"), slot = false) => {
      if (documents === undefined) return reads.pacer.runEager(begin, task, slot === true)
      if (typeof slot === "object") {
        const running = slot.run(begin)
        return Exit.isExit(running) ? running : withClock(running)
      }
      const reading = withClock(reads.run(begin))
      const turn = reads.pacer.timeshare.turnOf(task)
      return turn === undefined ? reading : Effect.andThen(turn, reading)
    },
    timeshare: reads.pacer.timeshare,
    subscriptions: new Shares(),
    recall: documents?.recall,
    memory: documents?.memory,
    gate: Context.get(context, CurrentGate),
    references: Context.get(context, CurrentReferences),
    triggers: Context.get(context, CurrentTriggers),
    observe: reads.observe,
    onUse: missingIndexes.onUse,
    warn: makeWarn(context),
    groupAt: (...args) => withClock(groupAt(...args)),
    throttle: writes.throttle,
    // A serial mutation would bypass the hold.
    takeSlot: () => (writes.throttle.isHolding() ? undefined : speculation?.begin(limits)),
    externalSlots,
    uncommittedChanges: () => (speculation ?? externalSlots)?.uncommittedChanges() ?? [],
    commit: writes.commit,
    enableLanguageFloor: writes.enableLanguageFloor,
    noteGeneratedKey: writes.noteGeneratedKey,
    reserve,
    isReserved: parts.isReserved,
    showToAll: (reservation) => {
      for (const listener of onReserve) listener(reservation)
      showToOthers(reservation)
    },
    onReserve: (listener) => void onReserve.add(listener)
  } satisfies Omit<FunctionHost, "censuses">
  return { ...host, censuses: Censuses.make(host, context) } satisfies FunctionHost
})
