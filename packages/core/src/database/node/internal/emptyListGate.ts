/**
 * Enables language 4 before the write that gives a second document an empty list under a unique index, or refuses
 * that write with the reason (ST24). A mutation finds this out in its own attempt.
 *
 * **Gotcha**: the check is not a part of the command. If the first two empty lists are written at once through
 * different nodes, one write may fail with `DuplicateKey`, as in language 3. Its repetition succeeds.
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Semaphore from "effect/Semaphore"
import * as EmptyLists from "@distri/store/apply/emptyLists"
import type { Command } from "@distri/store/command/Command"
import { ReplicatedLog, Unavailable } from "../../../log/ReplicatedLog.ts"
import type { Pacer } from "../../caller/internal/pacer.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { emptyListsNeedLanguage4 } from "../../protocol/internal/language.ts"
import type { Gate } from "./languageGate.ts"
import { isRetry, proposeValid } from "./propose.ts"
import type { Replica } from "./replica.ts"

type Write = Omit<Command, "language">
/** The refusal of each write, by its position. */
type Refusals = ReadonlyArray<WriteError | undefined>

/** The write has not started. */
const noLeader = new Unavailable({ reason: "NoLeader" })

export const withEmptyLists = Effect.fnUntraced(function* (
  gate: Gate,
  replica: Replica,
  pacer: Pacer
): Effect.fn.Return<Gate, never, ReplicatedLog> {
  const log = yield* ReplicatedLog
  const run = log.documents?.run ?? pacer.run
  const mayUse = ({ operation }: Write) => EmptyLists.mayUse(replica.current(), operation)
  /** While an engine is down, the append tells what became of the command. */
  const usesOf = (writes: ReadonlyArray<Write>) =>
    Effect.suspend(() => {
      const [state, operations] = [replica.current(), writes.map(({ operation }) => operation)]
      if (state.language >= 4) return Effect.succeed([])
      return Effect.orElseSucceed(
        run(() => EmptyLists.useOf(state, operations)),
        () => []
      )
    })

  const refusalsOf = Effect.fnUntraced(function* (writes: ReadonlyArray<Write>) {
    const needs = yield* Effect.forEach(yield* usesOf(writes), (use, at) =>
      use === "shared"
        ? Effect.match(isRetry(log.documents, replica.current(), writes[at]!.sender), {
            onSuccess: (is) => !is,
            onFailure: () => false
          })
        : Effect.succeed(false)
    )
    const outdated = needs.includes(true) ? yield* gate.enable(4) : []
    return needs.map((is) =>
      is && outdated.length > 0 ? emptyListsNeedLanguage4(outdated) : undefined
    )
  })

  // Writes of an empty list take turns, so that the second sees the first.
  const turn = Semaphore.makeUnsafe(1)
  const checked = Effect.fnUntraced(function* <A, E>(
    writes: ReadonlyArray<Write>,
    timeout: Duration.Input,
    propose: (refusals: Refusals) => Effect.Effect<A, E>
  ) {
    if ((yield* usesOf(writes)).every((use) => use === undefined)) return yield* propose([])
    const take = Effect.acquireRelease(turn.take(1), () => turn.release(1), { interruptible: true })
    yield* Effect.timeoutOrElse(take, { duration: timeout, orElse: () => Effect.fail(noLeader) })
    return yield* propose(yield* refusalsOf(writes))
  }, Effect.scoped)

  return {
    enable: gate.enable,
    one: (operation, sender, id, timeout, ...rest) =>
      mayUse({ operation, sender })
        ? checked([{ operation, sender }], timeout, ([refusal]) =>
            refusal ? Effect.fail(refusal) : gate.one(operation, sender, id, timeout, ...rest)
          )
        : gate.one(operation, sender, id, timeout, ...rest),
    all: (proposals, timeout) => {
      if (!proposals.some(({ command }) => mayUse(command))) return gate.all(proposals, timeout)
      return checked(
        proposals.map(({ command }) => command),
        timeout,
        (refusals) =>
          proposeValid(
            gate,
            proposals.map((each, at) =>
              refusals[at] ? Result.fail(refusals[at]) : Result.succeed(each)
            ),
            timeout
          )
      )
    }
  }
})
