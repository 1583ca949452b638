/** Retires the recorded releases that no running node declares any more (DB21). */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "@distri/database/collection/schema/Definition"
import { declarationsCollection } from "@distri/database/node/replica/systemCollections"
import { isLogFault } from "@distri/log/leaderTask"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { ListDeclarations } from "./DeclarationServices.ts"
import { makeMayMissNodes } from "../node/runningNodes.ts"
import * as Survey from "../node/Survey.ts"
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
  const ownIds = definitions.map((each) => identify(host, each).id)
  const hasDecided = Latch.makeUnsafe()
  const { leads } = yield* ReplicatedLog
  const mayMissNodes = yield* makeMayMissNodes(host, false)
  const survey = yield* Survey.make(
    host.node,
    "writers",
    (call) => call(ListDeclarations, undefined),
    [unrecordedId]
  )
  const isInTransition = (definition: Any) =>
    !isAdmitted(host, definition) ||
    releasesIn(host.current(), definition).some(
      ({ id, isPaused }) => isPaused !== undefined || !ownIds.includes(id)
    )
  /** By release: since when no node has declared it. */
  let absentSinceMs = new Map<string, number>()

  /** Returns whether only a change of the nodes can lead to another decision. */
  const decide = Effect.gen(function* () {
    if (!definitions.some(isInTransition)) return true
    // Before the survey: a node that it misses has started later, and records its release again.
    const state = yield* host.latest
    const [isUnsure, isLeader] = [yield* mayMissNodes, yield* leads]
    const { isComplete, voices } = yield* survey
    const isSilent = voices.some(({ isLeaving, reply }) => !isLeaving && reply === undefined)
    const running = new Set([...ownIds, ...voices.flatMap(({ reply }) => reply ?? [])])
    const earlier = absentSinceMs
    absentSinceMs = new Map()
    let isDecided = true
    for (const definition of definitions.filter(isInTransition)) {
      if (!isAdmitted(host, definition, state)) yield* Release.readmit(node, definition)
      const releases = releasesIn(state, definition)
      const ids = releases.map(({ id }) => id)
      const isLater = (id: string) => ids.indexOf(id) > ids.indexOf(identify(host, definition).id)
      const absent = isSilent ? [] : ids.filter((id) => !running.has(id))
      const isEarly = isUnsure && wouldLose(node, state, definition, absent)
      isDecided &&= !isEarly
      const retired = (isEarly ? [] : absent).filter((id) => {
        const sinceMs = earlier.get(id) ?? host.elapsedMs()
        const waits =
          isLater(id) && Latch.isOpen(hasDecided) && host.elapsedMs() - sinceMs < restartMs
        if (waits) absentSinceMs.set(id, sinceMs)
        return !waits
      })
      const remaining = releases.filter(({ id }) => !retired.includes(id))
      // A node that does not answer may have stopped, and what its expiry deletes is lost. A follower that has just
      // started leaves that to the others, but a leader that has just started may be the only one to notice.
      const follow = (release: Recorded) => {
        if (running.has(release.id)) {
          if (release.isPaused === undefined) return Effect.void
          return Release.resume(node, definition, release, isComplete && remaining.length === 1)
        }
        const pauses = !isUnsure || (isLeader && isLater(release.id))
        return pauses ? Release.pause(node, definition, release) : Effect.void
      }
      yield* (isEarly ? Effect.void : Release.retire(node, definition, retired)).pipe(
        Effect.andThen(Effect.forEach(remaining, follow)),
        Effect.catchIf((error) => !isLogFault(error), logKept(definition))
      )
    }
    if (!isDecided) return false
    hasDecided.openUnsafe()
    return isComplete && absentSinceMs.size === 0
  })

  return {
    hasDecided,
    watch: Survey.keepDeciding(decide, hasDecided, [500], onRetired(node, definitions))
  }
})

/** Opens when the other nodes have taken this one for stopped, and have removed the record of its release. */
const onRetired = ({ host }: Release.Node, definitions: ReadonlyArray<Any>) => {
  const latch = Latch.makeUnsafe()
  let records: unknown
  host.onState((state) => {
    const before = records
    records = Tree.get(state.collections, declarationsCollection)
    if (records !== before && definitions.some((each) => !isAdmitted(host, each, state)))
      latch.openUnsafe()
  })
  return latch
}

/** If only the record changes, a node that the survey has missed just records its release again. */
const wouldLose = (node: Release.Node, state: State, definition: Any, absent: Array<string>) =>
  absent.length > 0 &&
  (releasesIn(state, definition).some(({ id, isPaused }) => isPaused && absent.includes(id)) ||
    Release.wouldChange(node, state, definition, absent))

const logKept =
  ({ collection }: Any) =>
  ({ message }: Error) =>
    Effect.logError(`"${collection}" keeps the definition of a stopped release: ${message}`)
