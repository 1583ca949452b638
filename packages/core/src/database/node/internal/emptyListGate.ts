/**
 * Enables language 4 before the write that gives a second document an empty list under a unique index, or refuses
 * that write with the reason (ST24). A mutation finds this out in its own attempt.
 *
 * **Gotcha**: the check is not a part of the command. If the first two empty lists are written at once through
 * different nodes, one write may fail with `DuplicateKey`, as in language 3. Its repetition succeeds.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Semaphore from "effect/Semaphore"
import * as EmptyLists from "@distri/store/apply/emptyLists"
import type { Command } from "@distri/store/command/Command"
import { ReplicatedLog, Unavailable } from "../../../log/ReplicatedLog.ts"
import type { Pacer } from "../../caller/internal/pacer.ts"
import { emptyListsNeedLanguage4 } from "../../protocol/internal/language.ts"
import type { FunctionHost } from "../FunctionHost.ts"
import { type Batch, type Check, isRetry, type Propose, proposeValid } from "./propose.ts"
import type { Replica } from "./replica.ts"

/** The write has not started. */
const noLeader = new Unavailable({ reason: "NoLeader" })

export const make = Effect.fnUntraced(function* (
  enableLanguage: FunctionHost["enableLanguage"],
  replica: Replica,
  pacer: Pacer
): Effect.fn.Return<Check, never, ReplicatedLog> {
  const log = yield* ReplicatedLog
  const run = log.documents?.run ?? pacer.run
  /** While an engine is down, the append tells what became of the command. */
  const usesOf = (writes: ReadonlyArray<Command>) =>
    Effect.suspend(() => {
      const [state, operations] = [replica.current(), writes.map(({ operation }) => operation)]
      if (state.language >= 4) return Effect.succeed([])
      return Effect.orElseSucceed(
        run(() => EmptyLists.useOf(state, operations)),
        () => []
      )
    })

  const refusalsOf = Effect.fnUntraced(function* (writes: ReadonlyArray<Command>) {
    const needs = yield* Effect.forEach(yield* usesOf(writes), (use, at) =>
      use === "shared"
        ? Effect.match(isRetry(log.documents, replica.current(), writes[at]!.sender), {
            onSuccess: (is) => !is,
            onFailure: () => false
          })
        : Effect.succeed(false)
    )
    const outdated = needs.includes(true) ? yield* enableLanguage(4) : []
    return needs.map((is) =>
      is && outdated.length > 0 ? emptyListsNeedLanguage4(outdated) : undefined
    )
  })

  // Writes of an empty list take turns, so that the second sees the first.
  const turn = Semaphore.makeUnsafe(1)
  return {
    appliesTo: ({ proposals }) =>
      proposals.some(({ command }) => EmptyLists.mayUse(replica.current(), command.operation)),
    run: Effect.fnUntraced(function* (batch: Batch, next: Propose) {
      const { proposals, timeout } = batch
      const writes = proposals.map(({ command }) => command)
      if ((yield* usesOf(writes)).every((use) => use === undefined)) return yield* next(batch)
      const take = Effect.acquireRelease(turn.take(1), () => turn.release(1), {
        interruptible: true
      })
      yield* Effect.timeoutOrElse(take, { duration: timeout, orElse: () => Effect.fail(noLeader) })
      const refusals = yield* refusalsOf(writes)
      const checked = proposals.map((each, at) =>
        refusals[at] ? Result.fail(refusals[at]) : Result.succeed(each)
      )
      return yield* proposeValid(next, checked, batch)
    }, Effect.scoped)
  }
})
