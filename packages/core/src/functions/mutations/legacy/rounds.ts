/**
 * Begins a round of a mutation while the cloud is below language 3.
 *
 * It first tries to enable that language, which is all that happens in a new cloud. If a node prevents it, the
 * mutation commits as a batch under an idempotency key (`scratchOutcomes.ts`): alone, and without a fence. Once
 * the language is enabled, the store refuses such a batch as a conflict.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import { findStoredResult } from "@distri/store/apply/deduplication"
import { isConflict } from "@distri/store/command/retries"
import type { State } from "@distri/store/state/State"
import type { Unavailable } from "../../../log/ReplicatedLog.ts"
import { afterConflict, catchUp, giveUp, onFault, propose } from "../commit.ts"
import { toCommit } from "../../transaction/batch.ts"
import * as Outcomes from "../outcomes.ts"
import { retry } from "../retries.ts"
import type { Call, Round } from "../call.ts"
import * as ScratchOutcomes from "./scratchOutcomes.ts"

/** `known` has the keys of the call. Returns undefined if the round must start over on a newer state. */
export const beginRound = Effect.fnUntraced(function* (call: Call, known: State) {
  yield* Effect.catchTag(tryLanguage3(call.node), "Unavailable", (error) => onFault(call, error)!)
  if (call.node.host.current().language >= 3) return undefined
  if (!Outcomes.hasScratch(known)) return yield* Effect.as(createScratch(call), undefined)
  call.retries.refusals = ScratchOutcomes.statusOf(known, call.id).refusals ?? 0
  call.retries.mayShare = false
  return { call, fence: [], commit: commitAsBatch } satisfies Round
})

/** All calls of one second share an attempt. */
const tryLanguage3 = memoize(({ fork, host, nowMs }: Call["node"]) => {
  let enabling: Fiber.Fiber<unknown, Unavailable> | undefined
  let enablingUntilMs = -Infinity
  return Effect.suspend(() => {
    if (enabling === undefined || nowMs() > enablingUntilMs) {
      enabling = fork(host.enableLanguage(3))
      enablingUntilMs = nowMs() + 1000
    }
    return Fiber.join(enabling)
  })
})

const createScratch = (call: Call) =>
  call.node.documents.execute(ScratchOutcomes.create).pipe(
    Effect.catch((error) =>
      error._tag === "BatchRefused" && Predicate.isTagged(error.reason, "CollectionExists")
        ? Effect.void
        : (onFault(call, error) ?? Effect.die(error))
    ),
    Effect.andThen(catchUp(call))
  )

/** It is a part of the key, and so the same for every outcome of a call. */
const formOf = memoize(({ id, node, service }: Call) => node.formOf(service, id))

const commitAsBatch: Round["commit"] = (round, { exit, outcome }, tx) => {
  const { call } = round
  const sender = ScratchOutcomes.senderOf(call.id, formOf(call), call.retries.refusals)
  const stored = Outcomes.toStored(call.id, formOf(call), outcome)
  const batch = ScratchOutcomes.addTo(toCommit(tx).batch, stored)
  return Effect.matchEffect(propose(call, tx, batch, sender), {
    // This is also the result if another attempt with this key has won.
    onSuccess: (written) =>
      ScratchOutcomes.isSame(ScratchOutcomes.fromResult(written), stored)
        ? Effect.succeed(exit)
        : retry(call, "stale"),
    onFailure: (error) => {
      if (isConflict(error)) return afterConflict(round, tx)
      return findStoredResult(call.node.host.current(), sender) === undefined
        ? giveUp(round, error, tx)
        : retry(call, "refused")
    }
  })
}
