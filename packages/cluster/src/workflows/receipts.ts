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
import { type FindWork, type Node, refuse } from "../transact/work.ts"

const annotations = Context.make(IsBlock, true) as Context.Context<never>

export const findRun: FindWork = (node, context) => {
  const instance = Context.getOrUndefined(context, WorkflowInstance)
  const replay = Context.getOrUndefined(context, CurrentReplay)
  if (instance === undefined || replay === undefined) return undefined
  return {
    fence: () =>
      Context.get(context, IsInActivity) ? fenceOfRun(node, replay, instance) : undefined,
    transact: (block, commit) => {
      // An activity has an instance of its own.
      if (replay.instance.completedDeferreds !== instance.completedDeferreds)
        return refuse(
          "transact is refused inside an activity, since it is a step itself; return what it needs from the activity, and call it next"
        )
      const { error, name, success } = block
      const execute = Effect.flatMap(asStep(node, commit), (text) => resultOf(block, text))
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
