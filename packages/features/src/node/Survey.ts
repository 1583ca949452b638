/**
 * Asks the other nodes what they declare, for the decisions that must wait for all of them.
 *
 * Only the collections of a compute-only node are remembered, once for each of its starts. The question itself is
 * asked each time, because silence is an answer too: the node may have stopped.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Any } from "@distri/database/collection/schema/Definition"
import { LogMember, type LogStatus } from "@distri/log/protocol/LogMember"
import type { Caller } from "@distri/log/protocol/RaftTransport"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import type { NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { ComputeOnly, isComputeOnly } from "./ComputeOnly.ts"
import { callNode } from "./NodeCall.ts"
import { isRunning, mayWrite } from "./runningNodes.ts"

interface Other {
  readonly node: string
  /** Undefined for a member of the log that has not reported. */
  readonly view: NodeView | undefined
}

/**
 * Which nodes count.
 *
 * | rule      | decides                        | draining    | down        | compute-only                    |
 * | --------- | ------------------------------ | ----------- | ----------- | ------------------------------- |
 * | `writers` | triggers, releases (TG9, DB21) | yes         | no          | for the collections it lists    |
 * | `readers` | migrations, bounds, languages  | if a member | if a member | the same, while it is up (LM32) |
 * | `holders` | the database's limits (FL9)    | if a voter  | if a voter  | no                              |
 */
const rules = {
  writers: ({ view }: Other) => view !== undefined && mayWrite(view),
  readers: ({ node, view }: Other, { learners, voters }: LogStatus) =>
    (view !== undefined && isRunning(view)) || voters.includes(node) || learners.includes(node),
  holders: ({ node, view }: Other, { voters }: LogStatus) =>
    view !== undefined &&
    !isComputeOnly(view.info) &&
    (voters.includes(node) || (view.status !== "down" && view.info.state === "ready"))
}

/** Makes an effect that lists the nodes that count now, except `self`. */
export const makeOthers = Effect.fnUntraced(function* (self: string, rule: keyof typeof rules) {
  const [{ status }, { nodes }] = [yield* LogMember, yield* NodeTable]
  return Effect.map(status, (log): ReadonlyArray<Other> => {
    const views = SubscriptionRef.getUnsafe(nodes)
    return [...new Set([...log.voters, ...log.learners, ...views.keys()])]
      .map((node) => ({ node, view: views.get(node as NodeId) }))
      .filter((other) => other.node !== self && rules[rule](other, log))
  })
})

type Ask<A> = (call: Caller) => Effect.Effect<ReadonlyArray<A>, object>

/** Makes an effect that asks each node that counts. A voice has no `reply` if its node does not answer. */
export const make = Effect.fnUntraced(function* <A>(
  self: string,
  rule: "writers" | "readers",
  ask: Ask<A>,
  ifNotOffered: ReadonlyArray<A> = []
) {
  const [others, pool] = [yield* makeOthers(self, rule), yield* ConnectionPool]
  /** The collections of the compute-only nodes, by `processOf`. */
  const lists = new Map<string, ReadonlyArray<string>>()

  const voiceOf = Effect.fnUntraced(function* ({ node, view }: Other) {
    const call = callNode(pool.connectToNode(node))
    const [isLeaving, isUp] = [view?.info.state === "draining", view?.status === "up"]
    const process = view && isComputeOnly(view.info) ? processOf(view.info) : undefined
    const reply = yield* Effect.gen(function* () {
      if (process && !lists.has(process)) lists.set(process, yield* call(ComputeOnly, undefined))
      return yield* Effect.catchIf(ask(call), isNotOffered, () => Effect.succeed(ifNotOffered))
    }).pipe(
      Effect.timeout(rule === "writers" && (isLeaving || !isUp) ? "1 second" : "5 seconds"),
      Effect.orElseSucceed(() => undefined)
    )
    // Compute-only nodes are killed at any time, which must not restart the delay of a migration.
    const isGone = rule === "readers" && !isUp && reply === undefined
    const listed = process === undefined ? undefined : isGone ? [] : lists.get(process)
    const hasSayIn = (collection: string) => listed?.includes(collection) ?? true
    return { node, isLeaving, reply, hasSayIn }
  })

  return Effect.gen(function* () {
    const all = yield* others
    const processes = new Set(all.map(({ view }) => view && processOf(view.info)))
    for (const process of lists.keys()) if (!processes.has(process)) lists.delete(process)
    const voices = yield* Effect.forEach(all, voiceOf, { concurrency: "unbounded" })
    // A node may exit without a further word, and is taken for down only much later.
    const isComplete = voices.every(({ isLeaving, reply }) => !isLeaving && reply !== undefined)
    return { voices, isComplete }
  })
})

/** Returns a reason for each node that may define the collection differently. */
export type FindDissent = (definition: Any) => Effect.Effect<ReadonlyArray<string>>

/** A node agrees if an item of its reply matches the definition. `noun` names what is compared. */
export const makeFindDissent = <A>(
  self: string,
  noun: string,
  ask: Ask<A>,
  matches: (item: A, definition: Any) => boolean
) =>
  Effect.map(
    make(self, "readers", ask),
    (survey): FindDissent =>
      (definition) =>
        Effect.map(survey, ({ voices }) =>
          voices
            .filter(({ hasSayIn }) => hasSayIn(definition.collection))
            .filter(({ reply }) => !reply?.some((item) => matches(item, definition)))
            .map(
              ({ node, reply }) => `${node} ${reply ? `has another ${noun}` : "does not answer"}`
            )
            .toSorted()
        )
  )

/**
 * Runs `decide` now, and whenever `hasChanged` opens, or a writer comes, goes or changes its state. Until it returns
 * true, which opens `hasDecided`, it also runs after each of `pausesMs`, of which the last repeats.
 */
export const keepDeciding = Effect.fnUntraced(function* <E, R>(
  decide: Effect.Effect<boolean, E, R>,
  hasDecided: Latch.Latch,
  pausesMs: ReadonlyArray<number>,
  hasChanged = Latch.makeUnsafe()
) {
  yield* SubscriptionRef.changes((yield* NodeTable).nodes).pipe(
    Stream.map((views) =>
      [...views.values()]
        .filter(mayWrite)
        .map(({ info, status }) => `${processOf(info)} ${info.state} ${status}`)
        .join()
    ),
    Stream.changes,
    Stream.runForEach(() => hasChanged.open),
    Effect.forkScoped
  )
  for (let retries = 0; ;) {
    hasChanged.closeUnsafe()
    if (yield* Effect.orElseSucceed(decide, () => false)) {
      retries = 0
      hasDecided.openUnsafe()
      yield* hasChanged.await
    } else yield* Effect.timeoutOption(hasChanged.await, pausesMs[retries++] ?? pausesMs.at(-1)!)
  }
})

const processOf = ({ incarnation, node }: UpdateInfo) => `${incarnation}@${node}`

const isNotOffered = (error: object) => "isNotOffered" in error && error.isNotOffered === true
