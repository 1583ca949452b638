/** Serves a watch that is behind this node's buffer from the changes that an engine keeps. */
import * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import { ChangeRing } from "@distri/store/watch/ChangeRing"
import * as WatchFilter from "@distri/store/watch/WatchFilter"
import type { WatchPosition } from "@distri/store/watch/WatchPosition"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import { ResumeExpired } from "../../protocol/DatabaseError.ts"

const changesMin = 100

/** Like `WatchFilter.read`. The result is never `done`, because the buffer may have more. */
export const readHistory = Effect.fnUntraced(function* (
  { history, run }: ExternalDocuments,
  state: State,
  watcher: Parameters<typeof WatchFilter.readInSteps>[2],
  from: WatchPosition,
  limits: WatchFilter.ReadLimits
) {
  const max = Math.max(limits.seenMax, changesMin) + 1
  const older = yield* history(watcher.collection, from, state.index, max)
  if (older._tag === "Pruned") return yield* new ResumeExpired({ oldest: older.oldest })
  const { changes, isCut, through } = older
  const ring = new ChangeRing({ bytesMax: Infinity, changesMax: Infinity })
  ring.reset((from.index - 1) as LogIndex)
  ring.push(through, changes)
  // The token of an event names the next change, so the last of a cut list only serves for that.
  const changesMax = isCut ? changes.length - 1 : Infinity
  const read = yield* run(() =>
    WatchFilter.readInSteps(ring, { ...state, index: through }, watcher, from, {
      ...limits,
      changesMax
    })
  )
  return read._tag === "Seen" ? { ...read, done: false } : read
})
