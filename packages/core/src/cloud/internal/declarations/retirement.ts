/** Retires the recorded releases that no running node declares any more (DB21). */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Any } from "../../../database/collection/Collection.ts"
import { isLogFault } from "../../../log/leaderTask.ts"
import { ListDeclarations } from "../../DeclarationServices.ts"
import * as RunningNodes from "../runningNodes.ts"
import {
  identify,
  isAdmitted,
  type Release as Recorded,
  releasesIn,
  unrecordedId
} from "./records.ts"
import * as Release from "./release.ts"

/** The only node of a later release may just be restarting. */
const restartMs = 30_000

/** Makes the watcher that runs for as long as the node does. `hasDecided` opens after its first decision. */
export const make = Effect.fnUntraced(function* (
  node: Release.Node,
  definitions: ReadonlyArray<Any>
) {
  const { host } = node
  const ownIds = definitions.map((each) => identify(each).id)
  const hasDecided = Latch.makeUnsafe()
  const mayMissNodes = yield* RunningNodes.makeMayMissNodes(host, false)
  const survey = yield* RunningNodes.makeSurvey(host.node, (call) =>
    RunningNodes.ifNotOffered(call(ListDeclarations, undefined), [unrecordedId])
  )
  const isInTransition = (definition: Any) =>
    !isAdmitted(host.current(), definition) ||
    releasesIn(host.current(), definition).some(
      ({ id, isPaused }) => isPaused || !ownIds.includes(id)
    )
  /** By release: since when no node has declared it. */
  let absentSinceMs = new Map<string, number>()

  /** Returns whether only a change of the nodes can lead to another decision. */
  const decide = Effect.gen(function* () {
    if (!definitions.some(isInTransition)) return true
    // Before the survey: a node that it misses has started later, and records its release again.
    const state = yield* host.latest
    const isUnsure = yield* mayMissNodes
    const { isComplete, voices } = yield* survey
    const isSilent = voices.some(({ isLeaving, reply }) => !isLeaving && reply === undefined)
    const running = new Set([...ownIds, ...voices.flatMap(({ reply }) => reply ?? [])])
    const earlier = absentSinceMs
    absentSinceMs = new Map()
    for (const definition of definitions.filter(isInTransition)) {
      // The others have taken this node for stopped.
      if (!isAdmitted(state, definition)) yield* Release.record(host, definition, true)
      const ids = releasesIn(state, definition).map(({ id }) => id)
      const absent = isSilent ? [] : ids.filter((id) => !running.has(id))
      // If only the record changes, a node that the survey has missed just records its release again.
      if (absent.length > 0 && isUnsure && Release.wouldChange(node, state, definition, absent))
        return false
      const retired = absent.filter((id) => {
        const sinceMs = earlier.get(id) ?? host.elapsedMs()
        const isLater = ids.indexOf(id) > ids.indexOf(identify(definition).id)
        const waits = isLater && Latch.isOpen(hasDecided) && host.elapsedMs() - sinceMs < restartMs
        if (waits) absentSinceMs.set(id, sinceMs)
        return !waits
      })
      const remaining = releasesIn(state, definition).filter(({ id }) => !retired.includes(id))
      // A node that does not answer may have stopped, and what its expiry deletes is lost.
      const follow = (release: Recorded) => {
        if (!running.has(release.id))
          return isUnsure ? Effect.void : Release.pause(node, definition, release)
        return release.isPaused ? Release.resume(node, definition, release) : Effect.void
      }
      yield* Release.retire(node, definition, retired).pipe(
        Effect.andThen(Effect.forEach(remaining, follow)),
        Effect.catchIf((error) => !isLogFault(error), logKept(definition))
      )
    }
    hasDecided.openUnsafe()
    return isComplete && absentSinceMs.size === 0
  })

  const watch = Effect.gen(function* () {
    const hasChanged = Latch.makeUnsafe()
    yield* RunningNodes.onChange(hasChanged)
    for (;;) {
      hasChanged.closeUnsafe()
      const isSettled = yield* Effect.orElseSucceed(decide, () => false)
      if (isSettled) hasDecided.openUnsafe()
      yield* isSettled ? hasChanged.await : Effect.timeoutOption(hasChanged.await, "500 millis")
    }
  })
  return { hasDecided, watch }
})

const logKept =
  ({ collection }: Any) =>
  ({ message }: Error) =>
    Effect.logError(`"${collection}" keeps the definition of a stopped release: ${message}`)
