/**
 * Lets the leader propose the steps of the running builds (`store/apply/builds.ts`), one at a time.
 *
 * Every node applies every step, and no write meanwhile. So a step is short, and while others write, it counts
 * double against the budget of background work.
 */
import * as Effect from "effect/Effect"
import type { ContinueBuild, Operation } from "@distri/store/command/Command"
import * as Base from "@distri/store/state/Base"
import * as Size from "@distri/store/state/Size"
import type { RunningBuild, State } from "@distri/store/state/State"
import { leaderTask } from "@distri/log/leaderTask"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import { footprintOf, type Limits } from "../replica/limits.ts"
import { proposeAsLeader } from "../writes/proposeAsLeader.ts"
import type { Replica } from "../replica/replica.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"

/** Steps grow with the build, so that the first do not delay writes by much while their code is still cold. */
const stepMin = 16
const stepMax = 1024
/** A build stops below the limits of the database, because it must not be the reason why a write is refused. */
const utilizationMax = 0.98
/** A full heap may only be garbage, so a build waits this long for room before it fails. */
const roomWaitMs = 5000
const roomCheckMs = 250

const noRoom =
  "the database has no room for the new index; delete documents, raise databaseLimits, or give each node more memory, and run it again"

export const lacksRoomForIndex = (error: {
  readonly _tag: string
  readonly message: string
}): boolean => error._tag === "DatabaseFull" || error.message.includes(noRoom)

/** Forks the task into the scope. */
export const run = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  enableLanguageFloor: Effect.Effect<void, WriteError>
) {
  const log = yield* ReplicatedLog
  const propose = yield* proposeAsLeader(replica)
  // An engine that keeps the documents applies a step once, and no node stops reading meanwhile.
  const weight = log.documents === undefined ? 2 : 1 / 6
  let fullSinceMs: number | undefined
  let lastIndex = 0

  /** A step that was lost is not needed, and one that arrives late is just another step. */
  const step = Effect.fnUntraced(function* (collection: string) {
    const nowMs = yield* monotonicMs
    const state = replica.current()
    const build = state.builds.filter(isRunning).find((each) => each.collection === collection)
    if (build === undefined) return { weight: 0 }
    const isFull = !hasRoom(state, limits)
    fullSinceMs = isFull ? (fullSinceMs ?? nowMs) : undefined
    if (isFull && nowMs - fullSinceMs! < roomWaitMs) return { afterMs: roomCheckMs }
    // The build may be the first work of a data folder in an earlier language, with its rule for empty lists (ST23).
    yield* enableLanguageFloor
    const index = yield* propose(isFull ? abortOf(build, noRoom) : stepOf(build))
    fullSinceMs = undefined
    const isAlone = index === build.id + 1 || index === lastIndex + 1
    lastIndex = index
    return { weight: isAlone ? 0 : weight }
  })

  yield* leaderTask({
    name: "an index build",
    onChange: replica.subscribe,
    hasWork: () => replica.current().builds.some(isRunning),
    items: () =>
      Effect.succeed(
        replica
          .current()
          .builds.filter(isRunning)
          .map(({ collection }) => collection)
      ),
    step,
    reset: () => (fullSinceMs = undefined)
  }).pipe(Effect.forkScoped)
})

const isRunning = (build: State["builds"][number]) => build._tag === "Running"

const hasRoom = (state: State, { capacity, heap }: Limits) =>
  Math.max(
    (Size.of(state) + Size.ofBuilds(state)) / capacity().maxBytes,
    footprintOf(state) / heap.limitBytes()
  ) < utilizationMax

const stepOf = ({ collection, partial }: RunningBuild): typeof ContinueBuild.Type => ({
  _tag: "ContinueBuild",
  collection,
  limit: Math.min(Math.max(stepMin, Base.size(partial)), stepMax)
})

const abortOf = ({ collection, id }: RunningBuild, issue: string): Operation => ({
  _tag: "AbortBuild",
  collection,
  build: id,
  issue
})
