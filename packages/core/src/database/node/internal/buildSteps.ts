/**
 * Lets the leader propose the steps of the running builds (`store/apply/builds.ts`), one at a time.
 *
 * Every node applies every step, and no write meanwhile. So a step is short, and while others write, the leader
 * rests after each for six times as long as it took.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { isNeededByStep } from "@distri/store/apply/emptyLists"
import type { ContinueBuild, Operation } from "@distri/store/command/Command"
import * as Base from "@distri/store/state/Base"
import * as Size from "@distri/store/state/Size"
import type { RunningBuild, State } from "@distri/store/state/State"
import { ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import * as Pacer from "../../caller/internal/pacer.ts"
import { emptyListsNeedLanguage4 } from "../../protocol/internal/language.ts"
import type { FunctionHost } from "../FunctionHost.ts"
import type { Limits } from "./limits.ts"
import { proposeAsLeader } from "./proposeAsLeader.ts"
import type { Replica } from "./replica.ts"

/** Steps grow with the build, so that the first do not delay writes by much while their code is still cold. */
const stepMin = 16
const stepMax = 1024
const restMaxMs = 500
const idleMs = 250
/** A build stops below the limits of the database, because it must not be the reason why a write is refused. */
const utilizationMax = 0.98
/** A full heap may only be garbage, so a build waits this long for room before it fails. */
const roomWaitMs = 5000

const noRoom =
  "the database has no room for the new index; delete documents, raise databaseLimits, or give each node more memory, and run it again"

/** Forks the loop into the scope. */
export const run = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  enableLanguage: FunctionHost["enableLanguage"]
) {
  const log = yield* ReplicatedLog
  const propose = yield* proposeAsLeader(replica)
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const hasBuilds = Latch.makeUnsafe(false)
  let roomAtMs = 0
  replica.subscribe(({ builds }) => {
    if (!builds.some(isRunning)) hasBuilds.closeUnsafe()
    else if (!hasBuilds.isOpen()) {
      roomAtMs = nowMs()
      hasBuilds.openUnsafe()
    }
  })
  // An engine that keeps the documents applies a step once, and no node stops reading meanwhile.
  const restRatio = log.documents === undefined ? 6 : 0.5
  let turn = 0
  let lastIndex = 0

  const runWork = log.documents?.run ?? (yield* Pacer.make).run

  /** Enables language 4 if the step needs it (ST24). */
  const nextOf = Effect.fnUntraced(function* (state: State, build: RunningBuild) {
    const next = stepOf(build)
    const mayNeed = state.language < 4 && build.target.indexes.some(({ unique }) => unique)
    if (!mayNeed || !(yield* runWork(() => isNeededByStep(state, build, next.limit)))) return next
    const outdated = yield* enableLanguage(4)
    return outdated.length === 0 ? next : abortOf(build, emptyListsNeedLanguage4(outdated).issue)
  })

  /** Returns how long to rest. */
  const step = Effect.gen(function* () {
    const leads = yield* log.leads
    const state = replica.current()
    const running = state.builds.filter(isRunning)
    const build = running[turn++ % running.length]
    const startMs = nowMs()
    const isFull = leads && !hasRoom(state, limits)
    if (!isFull) roomAtMs = startMs
    if (!leads || build === undefined || (isFull && startMs - roomAtMs < roomWaitMs)) return idleMs
    const index = yield* propose(isFull ? abortOf(build, noRoom) : yield* nextOf(state, build))
    if (isFull) roomAtMs = nowMs()
    const isAlone = index === build.id + 1 || index === lastIndex + 1
    lastIndex = index
    return isAlone ? 0 : Math.min(restRatio * (nowMs() - startMs), restMaxMs)
  })

  yield* hasBuilds.whenOpen(step).pipe(
    // A step that was lost is not needed, and one that arrives late is just another step.
    Effect.orElseSucceed(() => idleMs),
    Effect.flatMap((restMs) => (restMs === 0 ? Effect.yieldNow : Effect.sleep(restMs))),
    Effect.forever({ disableYield: true }),
    Effect.forkScoped
  )
})

const isRunning = (build: State["builds"][number]) => build._tag === "Running"

const hasRoom = (state: State, { heap, maxBytes }: Limits) =>
  Math.max((Size.of(state) + Size.ofBuilds(state)) / maxBytes, heap.utilization(state)) <
  utilizationMax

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
