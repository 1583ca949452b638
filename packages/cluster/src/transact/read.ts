/** Runs a block of `read`, wherever it is safe (WF84). */
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as Verdict from "@distri/rpc/base/Verdict"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { currentInstance, IsInActivity } from "../storage/currentWork.ts"
import { Blocks, refuse } from "./work.ts"

const who = "a block of read"

export const readInWork = Effect.fnUntraced(function* (block: unknown) {
  if (!Effect.isEffect(block) && typeof block !== "function")
    return yield* refuse("write read(db(Users).get(id)), or read(function* () { ... })")
  const body = LocalMutations.toHandler(
    Effect.isEffect(block) ? () => block : (block as never),
    who
  )
  const enclosing = yield* LocalMutations.enclosing
  if (enclosing !== undefined)
    return yield* refuse(`read is refused inside a ${enclosing}, which can use db directly`)
  const node = yield* Effect.serviceOption(Blocks)
  if (Option.isNone(node))
    return yield* refuse(
      "read runs only in a job, an activity, a cron run or an entity; elsewhere define a Query, and call it with the Client"
    )
  if ((yield* currentInstance) !== undefined && !(yield* IsInActivity))
    return yield* refuse(
      "each replay of this workflow could read something else; call read inside an activity, or use transact, which stores its result"
    )
  const result = yield* node.value.read(who, body(undefined))
  const slip = Verdict.slipOf(result)
  return slip === undefined ? result : yield* Effect.die(Verdict.errorOf(who, slip))
})
