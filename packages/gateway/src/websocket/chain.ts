/** Runs the mutations of one WebSocket one after the other. `page/Outbox.ts` is the other end (UI6). */
import type { Position } from "@distri/rpc/request/Position"
import { redirect } from "@distri/rpc/request/RequestContext"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { isTransient } from "../callErrors.ts"

export const makeChain = () => {
  /** `isSettled` is false if the page may send that mutation again. */
  let last: { readonly seq: number; readonly isSettled: Deferred.Deferred<boolean> } | undefined
  return <A, E>({ after, seq }: Position, call: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.suspend(() => {
      if (after !== 0 && after !== last?.seq) return outOfTurn
      const turn = after === 0 ? Effect.succeed(true) : Deferred.await(last!.isSettled)
      const { isSettled } = (last = { seq, isSettled: Deferred.makeUnsafe<boolean>() })
      return turn.pipe(
        Effect.flatMap((mayRun) => (mayRun ? call : outOfTurn)),
        Effect.onExit((exit) => Deferred.succeed(isSettled, settles(exit)))
      )
    })
}

const outOfTurn = redirect("an earlier mutation of this page has to be sent first")

const settles = (exit: Exit.Exit<unknown, unknown>) =>
  Exit.isSuccess(exit) ||
  exit.cause.reasons.every((reason) => reason._tag === "Fail" && !isTransient(reason.error))
