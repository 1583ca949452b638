/** Runs a block of `checkpoint`: a transaction whose commit only checks that this node still has the work (WF86). */
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as Verdict from "@distri/rpc/base/Verdict"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import { commitOnce, type Receipt } from "./commit.ts"
import { currentWork, noEngine, refuse } from "./work.ts"

export const checkpointInWork = Effect.fnUntraced(function* (block: unknown) {
  if (!Effect.isEffect(block) && typeof block !== "function")
    return yield* refuse("checkpoint takes no name; write checkpoint(function* () { ... })")
  const enclosing = yield* LocalMutations.enclosing
  if (enclosing !== undefined)
    return yield* refuse(`checkpoint is refused inside a ${enclosing}, which can use db directly`)
  const { node, work } = yield* currentWork
  const fence = work?.fence()
  if (fence === undefined)
    return yield* refuse(
      "checkpoint runs only in a job, an activity, a cron run or a persisted message; use transact in the body of a workflow, and a Mutation elsewhere"
    )
  const who = "a block of checkpoint"
  const body = LocalMutations.toHandler(
    Effect.isEffect(block) ? () => block : (block as never),
    who
  )
  const checked = Effect.tap(body(undefined), (result) => {
    const slip = Verdict.slipOf(result)
    return slip === undefined ? Effect.void : Effect.die(Verdict.errorOf(who, slip))
  })
  return yield* commitFenced(node!.run, fence, checked)
})

/** The results stay in memory. The commit has only the number of the run of `body` that it belongs to. */
export const commitFenced = <A, E>(
  run: LocalMutations.Run,
  fence: Receipt,
  body: Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  const exits: Array<Exit.Exit<A, E>> = []
  const numberOf = (exit: Exit.Exit<A, E>) => `${exits.push(exit) - 1}`
  const numbered = Effect.matchCauseEffect(Effect.provideService(body, WorkflowEngine, noEngine), {
    onSuccess: (value) => Effect.succeed(numberOf(Exit.succeed(value))),
    onFailure: (cause) =>
      Cause.hasFails(cause) && !Cause.hasDies(cause)
        ? Effect.fail(numberOf(Exit.failCause(cause)))
        : Effect.failCause(cause as Cause.Cause<never>)
  })
  return Effect.flatMap(commitOnce(run, fence, numbered), (text) => exits[Number(text)]!)
}
