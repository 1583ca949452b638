/** Finds the job, run or message in which `transact` was called, and runs the block as a part of it. */
import { Database } from "@distri/database/node/Database"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as LocalQueries from "@distri/functions/node/LocalQueries"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import type { Ownership } from "../leases/runnerStorage.ts"
import * as Block from "./block.ts"
import { commitOnce, type Receipt } from "./commit.ts"
import { blockNameReused } from "../errors/blockNames.ts"

export interface Node {
  readonly database: Database["Service"]
  readonly ownership: Ownership
}

/** A job, run or message, as its blocks see it. Each kind implements this in its `receipts.ts`. */
export interface Work {
  /** Returns the stored result of the block, or else that of `commit`. */
  readonly transact: (
    block: Block.Block,
    commit: (receipt: Receipt) => Effect.Effect<string>
  ) => Ending
  /** Undefined where a checkpoint is not allowed. */
  readonly fence: () => Receipt | undefined
}

/** The work in which a fiber with `context` runs. */
export type FindWork = (node: Node, context: Context.Context<never>) => Work | undefined

/** `ClusterDistri.layer` provides it, beside the services in its type. */
export class Blocks extends Context.Service<
  Blocks,
  Node & {
    readonly run: LocalMutations.Run
    readonly read: LocalQueries.Run
    readonly findWork: FindWork
  }
>()("@distri/cluster/Blocks") {}

export const makeBlocks = Effect.fnUntraced(function* (ownership: Ownership, findWork: FindWork) {
  const database = yield* Database
  const run = yield* LocalMutations.make
  // Made at its first use, since few nodes need it.
  const making = Effect.provideContext(LocalQueries.make, yield* Effect.context<Database>())
  let made: LocalQueries.Run | undefined
  const read: LocalQueries.Run = (...args) =>
    made?.(...args) ?? Effect.flatMap(making, (each) => (made = each)(...args))
  return Blocks.of({ database, ownership, run, read, findWork })
})

type Ending = Effect.Effect<unknown, unknown>

export const currentWork = Effect.map(Effect.context<never>(), (context) => {
  const node = Context.getOrUndefined(context, Blocks)
  return { node, work: node?.findWork(node, context) }
})

/** A node that stops must not wait for the database. The work is delivered again. */
export const pause = (ms: number) => Effect.interruptible(Effect.sleep(ms))

export const refuse = (issue: string) => Effect.die(new Error(issue))

export const runInWork = Effect.fnUntraced(function* (block: Block.Block) {
  const enclosing = yield* LocalMutations.enclosing
  if (enclosing !== undefined)
    return yield* refuse(
      `transact is refused inside a ${enclosing}, which is one transaction already; take the code out of the block, or move it into a job`
    )
  const { node, work } = yield* currentWork
  if (work === undefined)
    return yield* refuse(
      "transact runs only in a job, a workflow, a cron run or a persisted message, which make it take effect once; elsewhere define a Mutation, and call it with the Client"
    )
  const body = Effect.provideService(Block.run(block), WorkflowEngine, noEngine)
  return yield* work.transact(block, (receipt) => commitOnce(node!.run, receipt, body))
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

/** Refuses a name that this attempt has used (WF33). A block that ends without a result may be tried again. */
export const once = (used: Set<string>, name: string, ending: Ending): Ending => {
  if (used.has(name)) return refuse(`a job, cron run or message ${blockNameReused(name)}`)
  used.add(name)
  return Effect.onError(ending, (cause) =>
    Effect.sync(() => {
      if (!Cause.hasFails(cause)) used.delete(name)
    })
  )
}
