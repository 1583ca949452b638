/** The receipt of a block in a run: the entry of its step in the journal, so that both are one commit (WF31). */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Activity from "effect/workflow/Activity"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { getLocal } from "../storage/collections.ts"
import { CurrentReplay, CurrentStep, type Replay } from "./replay.ts"
import * as Store from "./store.ts"
import type { Receipt } from "../transact/commit.ts"
import { IsBlock, IsInActivity } from "../storage/currentWork.ts"
import { resultOf } from "../transact/block.ts"
import { type FindWork, type Node, refuse, type Work } from "../transact/work.ts"

const annotations = Context.make(IsBlock, true) as Context.Context<never>

/** On the engine of 0.1.0, a run has no replay, and each of its activities is a message. */
export const findRun = (
  node: Node,
  context: Context.Context<never>,
  findMessage: FindWork
): Work | undefined => {
  const instance = Context.getOrUndefined(context, WorkflowInstance)
  if (instance === undefined) return undefined
  const replay = Context.getOrUndefined(context, CurrentReplay)
  return {
    fence: () => {
      if (!Context.get(context, IsInActivity)) return undefined
      return replay ? fenceOfRun(node, replay, instance) : findMessage(node, context)?.fence()
    },
    transact: (block, commit) => {
      // An activity has an instance of its own.
      const isInActivity = replay
        ? replay.instance.completedDeferreds !== instance.completedDeferreds
        : findMessage(node, context) !== undefined
      if (isInActivity)
        return refuse(
          "transact is refused inside an activity, since it is a step itself; return what it needs from the activity, and call it next"
        )
      const { error, name, success } = block
      const execute = replay
        ? Effect.flatMap(asStep(node, commit), (text) => resultOf(block, text))
        : Effect.withFiber((fiber) => findMessage(node, fiber.context)!.transact(block, commit))
      return Activity.make({ name, success, error, execute, annotations }) as never
    }
  }
}

const checksOf = ({ claim, leaseCheck, run }: Replay) => [
  leaseCheck,
  Store.updateRun(run._id, { ...Store.unchanged, if: { claim } })
]

const fenceOfRun = (
  { ownership }: Node,
  replay: Replay,
  instance: WorkflowInstance["Service"]
): Receipt => ({
  fenceOf: "checkpoint",
  owner: `the workflow ${replay.run.workflow}`,
  // A compensation may run in a fiber that is interrupted already, so `find` ends the wait instead.
  pause: Effect.sleep,
  isLeased: Effect.sync(ownership.isLeaseLive),
  find: Effect.suspend(() => {
    if (replay.holdsClaim) return Effect.undefined
    replay.cut()
    return Workflow.suspend(instance)
  }),
  writesOf: () => Effect.succeed(checksOf(replay))
})

/** Runs inside the activity that stands for the block. The engine stores nothing for a step that has its result. */
const asStep = Effect.fnUntraced(function* (
  node: Node,
  commit: (receipt: Receipt) => Effect.Effect<string>
) {
  const [replay, start] = [yield* CurrentReplay, yield* CurrentStep]
  const { fenceOf: _, ...fence } = fenceOfRun(node, replay, yield* WorkflowInstance)
  const ended = (exit: string) =>
    Effect.map(Clock.currentTimeMillis, (endedAt) => ({ ...start, exit, endedAt }))
  let stored: Store.Step | undefined
  const text = yield* commit({
    ...fence,
    find: Effect.gen(function* () {
      yield* fence.find
      stored = (yield* getLocal<Store.Step>(node.database, Store.steps, start._id))?.document
      return stored?.exit
    }),
    writesOf: (exit) =>
      Effect.map(ended(exit), (step) => [
        ...checksOf(replay),
        // An entry without a result is that of a transactional activity, which the block has replaced in a deploy.
        stored === undefined
          ? Store.addStep(step)
          : Store.putStep(step, { replace: step, if: { exit: { $exists: false } } })
      ])
  })
  replay.steps.set(start._id, yield* ended(text))
  return text
})
