/** Finds the job, run or message in which `transact` was called, and runs the block as a part of it. */
import { Database } from "@distri/core/database/node/Database"
import * as LocalMutations from "@distri/core/unstable/functions/node/LocalMutations"
import * as LocalQueries from "@distri/core/unstable/functions/node/LocalQueries"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Activity from "effect/workflow/Activity"
import { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { ResultUnreadable } from "../../ClusterError.ts"
import { IsBlock } from "../storage/currentWork.ts"
import { type ClaimedJob, CurrentJob } from "../jobs/consumer.ts"
import { CurrentReplay } from "../workflows/replay.ts"
import { CurrentMessage } from "../entities/entities.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import * as Block from "./block.ts"
import { commitOnce, type Receipt } from "./commit.ts"
import { blockNameReused } from "../storage/blockNames.ts"
import * as Receipts from "../entities/receipts.ts"
import { asStep } from "../workflows/receipts.ts"

/** `ClusterDistri.layer` provides it, beside the services in its type. */
export class Blocks extends Context.Service<
  Blocks,
  Receipts.Node & { readonly run: LocalMutations.Run; readonly read: LocalQueries.Run }
>()("@distri/cluster/Blocks") {}

export const makeBlocks = Effect.fnUntraced(function* (ownership: Ownership) {
  const database = yield* Database
  const run = yield* LocalMutations.make
  // Made at its first use, since few nodes need it.
  const making = Effect.provideContext(LocalQueries.make, yield* Effect.context<Database>())
  let made: LocalQueries.Run | undefined
  const read: LocalQueries.Run = (...args) =>
    made?.(...args) ?? Effect.flatMap(making, (each) => (made = each)(...args))
  return Blocks.of({ database, ownership, run, read })
})

type Ending = Effect.Effect<unknown, unknown>

const annotations = Context.make(IsBlock, true) as Context.Context<never>

const refuse = (issue: string) => Effect.die(new Error(issue))

export const runInWork = Effect.fnUntraced(function* (block: Block.Block) {
  const enclosing = yield* LocalMutations.enclosing
  if (enclosing !== undefined)
    return yield* refuse(
      `transact is refused inside a ${enclosing}, which is one transaction already; take the code out of the block, or move it into a job`
    )
  const context = yield* Effect.context<never>()
  const node = Context.getOrUndefined(context, Blocks)
  const job = Context.get(context, CurrentJob)
  const instance = Context.getOrUndefined(context, WorkflowInstance)
  const message = Context.get(context, CurrentMessage)
  if (node === undefined || (job ?? instance ?? message) === undefined)
    return yield* refuse(
      "transact runs only in a job, a workflow, a cron run or a persisted message, which make it take effect once; elsewhere define a Mutation, and call it with the Client"
    )
  const { error, name, success } = block
  const body = Effect.provideService(Block.run(block), WorkflowEngine, noEngine)
  const commit = (receipt: Receipt) => commitOnce(node.run, receipt, body)
  const inMessage = Effect.flatMap(CurrentMessage, (current) =>
    commit(Receipts.ofMessage(node, current!, name))
  )
  const toResult = Effect.flatMap((text: string) => Block.resultOf(block, text))
  if (job !== undefined)
    return yield* once(namesOf(job), name, toResult(commit(Receipts.ofJob(node, job, name))))
  if (instance === undefined)
    return yield* Effect.catchDefect(once(message!.used, name, toResult(inMessage)), (defect) =>
      defect instanceof ResultUnreadable
        ? Receipts.holdMessage(node, message!, defect)
        : Effect.die(defect)
    )
  const root = Context.getOrUndefined(context, CurrentReplay)?.instance
  // An activity has an instance of its own. On Effect's engine, it alone is handled as a message.
  if (root ? root.completedDeferreds !== instance.completedDeferreds : message !== undefined)
    return yield* refuse(
      "transact is refused inside an activity, since it is a step itself; return what it needs from the activity, and call it next"
    )
  const execute = toResult(root ? asStep(node, commit) : inMessage)
  return yield* Activity.make({ name, success, error, execute, annotations }) as unknown as Ending
})

const refusedInBlock = () =>
  refuse(
    "a block of transact may run several times, and so has no step, sleep, signal or child workflow; put that before or after the block, or use ClusterDistri.start"
  )

export const noEngine: WorkflowEngine["Service"] = {
  register: refusedInBlock,
  execute: refusedInBlock,
  poll: refusedInBlock,
  interrupt: refusedInBlock,
  interruptUnsafe: refusedInBlock,
  resume: refusedInBlock,
  activityExecute: refusedInBlock,
  deferredResult: refusedInBlock,
  deferredDone: refusedInBlock,
  scheduleClock: refusedInBlock
}

/** Each attempt has a job object of its own. */
const namesOf = memoize<ClaimedJob, Set<string>>(() => new Set())

/** Refuses a name that this attempt has used (WF33). A block that ends without a result may be tried again. */
const once = (used: Set<string>, name: string, ending: Ending): Ending => {
  if (used.has(name)) return refuse(`a job, cron run or message ${blockNameReused(name)}`)
  used.add(name)
  return Effect.onError(ending, (cause) =>
    Effect.sync(() => {
      if (!Cause.hasFails(cause)) used.delete(name)
    })
  )
}
