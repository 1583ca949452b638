/**
 * Enables a language, the version of the log's commands, before a write needs it. The command `SetLanguage` does that.
 *
 * Every cloud enables `Language.floor` before its first write (WR14). The other nodes are not asked, because the
 * handshake admits no release without it, whereas a voter that is down could not say so.
 *
 * The first write that uses a later language enables it, if every node supports it (WR10). Until then, the cloud can
 * roll back to the previous release.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Semaphore from "effect/Semaphore"
import * as Hold from "@distri/store/apply/hold"
import * as Language from "@distri/store/command/Language"
import { InvalidCommand } from "@distri/store/command/Refusal"
import { ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { OtherNodes } from "../replica/otherNodes.ts"
import { type Batch, type Check, type Proposal, proposeValid, type Single } from "./propose.ts"
import type { Replica } from "../replica/replica.ts"
import { type Caller, retryTransient } from "../replica/retryPolicy.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"

export interface Gate {
  readonly check: Check
  readonly enableFloor: Effect.Effect<void, WriteError>
}

export const make = Effect.fnUntraced(function* (
  append: Single,
  replica: Replica
): Effect.fn.Return<Gate, never, ReplicatedLog> {
  const log = yield* ReplicatedLog
  const nodes = yield* OtherNodes
  const isEnabled = (language: number) => replica.current().language >= language

  /** A move holds `SetLanguage` too, so the few writes that it lets pass must do without the floor. */
  const neededBy = ({ command: { language, operation } }: Proposal) => {
    const state = replica.current()
    if (state.language >= Language.floor) return language
    const passesHold = Hold.isHeld(state) && !Hold.holds(state, operation)
    return passesHold ? language : Math.max(language, Language.floor)
  }

  // Concurrent writes take turns, so that only the first appends the command.
  const turn = Semaphore.makeUnsafe(1)
  let lastError: WriteError | undefined
  const enable = Effect.fnUntraced(function* (
    language: number,
    timeout: Duration.Input,
    caller: Caller
  ) {
    if (isEnabled(language)) return
    const operation = { _tag: "SetLanguage", language } as const
    yield* append(operation, { _tag: "System" }, `language/${language}`, timeout, caller).pipe(
      Effect.tapError((error) => Effect.sync(() => (lastError = error)))
    )
    lastError = undefined
  }, turn.withPermits(1))

  /** Enables what the batch needs, as far as the nodes support it. Returns the nodes that do not. */
  const prepare = Effect.fnUntraced(function* ({ caller, proposals, timeout }: Batch) {
    const language = Math.max(...proposals.map(neededBy))
    const outdated = language > Language.floor ? yield* nodes.outdatedFor(language) : []
    yield* enable(outdated.length === 0 ? language : Language.floor, timeout, caller)
    // Before it answers "Nothing was written", this node catches up with the log. Another node may have enabled the
    // language, and run an earlier attempt of the write.
    if (outdated.length > 0)
      yield* Effect.flatMap(retryTransient(log.barrier, timeout), replica.awaitApplied)
    return outdated
  })

  /**
   * A write that times out while it waits for its turn gets the error of the one before it. Even if the outcome of
   * `SetLanguage` is unknown, the write has not started.
   */
  const within = <A>(enabling: Effect.Effect<A, WriteError>, timeout: Duration.Input) =>
    Effect.mapError(Effect.timeout(enabling, timeout), (error) => {
      const cause = error._tag === "TimeoutError" ? lastError : error
      return cause?._tag === "Unavailable" || cause?._tag === "Overloaded"
        ? cause
        : new Unavailable({ reason: "NoLeader" })
    })

  return {
    enableFloor: within(enable(Language.floor, floorTimeout, "remote"), floorTimeout),
    check: {
      appliesTo: ({ proposals }) => proposals.some((each) => !isEnabled(neededBy(each))),
      run: Effect.fnUntraced(function* (batch, next) {
        const prepared = yield* Effect.result(Effect.timed(within(prepare(batch), batch.timeout)))
        if (Result.isFailure(prepared))
          return batch.proposals.map(() => Result.fail(prepared.failure))
        const [elapsed, outdated] = prepared.success
        const checked = batch.proposals.map((each) =>
          outdated.length === 0 || isEnabled(each.command.language)
            ? Result.succeed(each)
            : Result.fail(upgradeNeeded(each, outdated))
        )
        const timeout = Duration.subtract(Duration.fromInputUnsafe(batch.timeout), elapsed)
        return yield* proposeValid(next, checked, { ...batch, timeout })
      })
    }
  }
})

const floorTimeout = "5 seconds"

const upgradeNeeded = ({ command }: Proposal, outdated: ReadonlyArray<string>) =>
  new InvalidCommand({
    path: "language",
    issue: `this write needs language ${command.language} on every node, but ${outdated.join(", ")}. Upgrade or remove these nodes. Nothing was written`
  })
