/** Runs the handler of a mutation once, in a `Transaction` on `draft`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Draft } from "@distri/store/apply/Draft"
import type { Turn } from "@distri/database/caller/direct/turns"
import { Witness, WriteCounter } from "../witness.ts"
import { ownRun } from "../run/ownRun.ts"
import { type Options, Transaction } from "../transaction/Transaction.ts"
import type { Call } from "./call.ts"
import { EndedRun } from "./EndedRun.ts"
import * as Outcomes from "./outcomes.ts"

interface RunOptions extends Pick<Options, "external" | "hasSlot" | "stopAt"> {
  /** That of the group, if the run belongs to one. */
  readonly turn?: Turn
}

export const runHandler = (
  call: Call,
  draft: Draft,
  { external, hasSlot = false, stopAt, turn = call.turn }: RunOptions
): Effect.Effect<EndedRun> => {
  const { host, pausing, random } = call.node
  const traced = Context.get(call.context, Witness)?.traced
  const counter = traced?.has(call.service) === false ? new WriteCounter() : undefined
  const context = counter ? Context.add(call.context, Witness, counter) : call.context
  let tx: Transaction
  const running = ownRun(
    {
      host,
      name: call.service._tag,
      pageMaxBytes: call.retries.pageMaxBytes,
      holding: call.holding,
      hasSlot
    },
    (own) => {
      tx = new Transaction(own, draft, { random, sent: call, hasSlot, external, stopAt })
      return tx.provide(call.handler, call.user.addTo(context))
    }
  )
  return Effect.map(Effect.exit(running), (exit) => {
    call.retries.pausedMs = tx.run.pausedMs
    if (tx.run.pausesItself) pausing.add(call.service)
    else if (tx.stoppedAt === undefined) pausing.delete(call.service)
    const lacksTraces = counter !== undefined && counter.unrun > 0 && Exit.isSuccess(exit)
    if (lacksTraces) traced!.add(call.service)
    const ended = tx.end(Outcomes.withOwnResult(call.service, exit))
    return new EndedRun(call, turn, tx, ended, lacksTraces)
  })
}
