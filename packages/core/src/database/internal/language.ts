/**
 * Keeps commands out of the log that an older node would not understand (WR10). The language is the version
 * of the commands: 1, or the latest, which is 2.
 *
 * If every node supports the latest language, the first write that uses it enables it, by proposing the
 * command `SetLanguage`. Until then, the cloud can roll back to the earlier release.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Command, Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import { InvalidCommand } from "@distri/store/command/Refusal"
import { parsePath, step } from "@distri/store/filter/Path"
import { get } from "@distri/store/query/locate"
import type { State } from "@distri/store/state/State"
import { ReplicatedLog, Unavailable } from "../../log/ReplicatedLog.ts"
import { OtherNodes } from "./otherNodes.ts"
import { type Proposal, type Propose, proposeValid } from "./propose.ts"
import type { Replica } from "./replica.ts"
import { retryTransient } from "./retryPolicy.ts"

/**
 * Wraps `propose` to enable the latest language before a write that uses it. If outdated nodes prevent that,
 * the wrapper downgrades the write to language 1, or refuses it if language 1 cannot express it.
 */
export const withLanguageGate = Effect.fnUntraced(function* (
  propose: Propose,
  replica: Replica
): Effect.fn.Return<Propose, never, ReplicatedLog> {
  const log = yield* ReplicatedLog
  const nodes = yield* OtherNodes
  const isEnabled = () => replica.current().language === Language.latest
  /** Wider than `requiresLatest`: also true if language 1 can run the command, but with fewer checks. */
  const usesLatest = ({ language, operation }: Omit<Command, "sender">) =>
    language > 1 || mayBeInexact(replica.current(), operation)

  /** Tries to enable the latest language. Returns the nodes that prevent that, each with its reason. */
  const tryEnable = Effect.fnUntraced(function* (
    operations: ReadonlyArray<Operation>,
    timeout: Duration.Duration
  ) {
    const outdated = yield* nodes.outdatedReasons
    if (outdated.length === 0) {
      // With "remote", a node without a leader may give up before the timeout (`retryPolicy.ts`).
      yield* propose.one(setLanguage, { _tag: "System" }, setLanguageId, timeout, "remote")
    } else if (operations.some(requiresLatest)) {
      // The write is about to be refused with "Nothing was written". But another node may have enabled the
      // language and run an earlier attempt of this write, so this node first catches up with the log.
      yield* Effect.flatMap(retryTransient(log.barrier, timeout), replica.awaitApplied)
    }
    return isEnabled() ? [] : outdated
  })

  const tryEnableWithin = (operations: ReadonlyArray<Operation>, timeoutInput: Duration.Input) => {
    const timeout = Duration.fromInputUnsafe(timeoutInput)
    return tryEnable(operations, timeout).pipe(
      Effect.timeout(timeout),
      // Even if the outcome of `SetLanguage` is unknown, the caller's write has not started.
      Effect.mapError((error) =>
        error._tag === "Unavailable" ? error : new Unavailable({ reason: "NoLeader" })
      ),
      Effect.timed,
      Effect.map(([elapsed, outdated]) => ({
        outdated,
        remaining: Duration.subtract(timeout, elapsed)
      }))
    )
  }

  return {
    one: (operation, sender, id, timeout, caller) => {
      if (isEnabled() || !usesLatest({ language: Language.of(operation), operation }))
        return propose.one(operation, sender, id, timeout, caller)
      return Effect.flatMap(tryEnableWithin([operation], timeout), ({ remaining, outdated }) =>
        Effect.flatMap(Effect.fromResult(downgrade(operation, outdated)), (downgraded) =>
          propose.one(downgraded, sender, id, remaining, caller)
        )
      )
    },
    all: (proposals, timeout) => {
      if (isEnabled() || !proposals.some(({ command }) => usesLatest(command)))
        return propose.all(proposals, timeout)
      const operations = proposals.map(({ command }) => command.operation)
      return Effect.flatMap(tryEnableWithin(operations, timeout), ({ remaining, outdated }) =>
        proposeValid(propose, proposals.map(downgradeProposal(outdated)), remaining)
      )
    }
  }
})

const setLanguage = { _tag: "SetLanguage", language: Language.latest } as const
const setLanguageId = `language/${Language.latest}`

/** Whether language 1 cannot express the operation, even without the checks of a typed collection. */
export const requiresLatest = (operation: Operation): boolean =>
  Language.of(operation) > 1 && Language.of(Language.withoutSchemaChecks(operation)) > 1

/**
 * Whether an `inc` comes close to losing precision (at 2^53, for integers). Only language 2 refuses such a
 * loss, but enabling it prevents a rollback, so ordinary increments must not enable it. The thresholds leave
 * a margin for the increments that are still in flight.
 */
const mayBeInexact = (state: State, operation: Operation): boolean => {
  if (operation._tag === "Batch")
    return operation.operations.some((each) => mayBeInexact(state, each))
  if (operation._tag !== "UpdateDocument" || operation.inc === undefined) return false
  const found = get(state, operation.collection, operation.id)
  const document = found._tag === "Got" ? found.stored?.document : undefined
  return Object.entries(operation.inc).some(([pathText, operand]) => {
    const path = parsePath(pathText)
    const value = path._tag === "Path" ? path.segments.reduce(step, document) : undefined
    // An operand of 0 counts as 1, so that `valueMax` is not 0.
    const amount = Math.abs(Number(operand)) || 1
    // A fractional amount is lost in rounding at a proportionally smaller value.
    const valueMax = 2 ** 50 * Math.min(1, amount)
    return amount > 2 ** 40 || (typeof value === "number" && Math.abs(value) > valueMax)
  })
}

/** If any node is outdated, converts the operation to language 1, or fails if that is impossible. */
const downgrade = (
  operation: Operation,
  outdated: ReadonlyArray<string>
): Result.Result<Operation, InvalidCommand> => {
  if (outdated.length === 0) return Result.succeed(operation)
  return requiresLatest(operation)
    ? Result.fail(upgradeNeeded(operation, outdated))
    : Result.succeed(Language.withoutSchemaChecks(operation))
}

const downgradeProposal = (outdated: ReadonlyArray<string>) => (proposal: Proposal) =>
  Result.map(downgrade(proposal.command.operation, outdated), (operation): Proposal => {
    const command = { ...proposal.command, language: Language.of(operation), operation }
    return { id: proposal.id, command, data: CommandCodec.encode(command) }
  })

/** The error for an operation that the `outdated` nodes cannot apply. Each item is a node and a reason. */
export const upgradeNeeded = (operation: Operation, outdated: ReadonlyArray<string>) => {
  // `reads` is the field that makes a batch a transaction.
  const feature = Language.newFeatureOf(Language.withoutSchemaChecks(operation)) ?? "reads"
  return new InvalidCommand({
    path: "language",
    issue: `${feature === "reads" ? "a transaction" : `"${feature}"`} needs language ${Language.latest} on every node, but ${outdated.join(", ")}. Upgrade or remove these nodes. Nothing was written`
  })
}

export const isLanguageTooOld = (error: unknown): boolean =>
  error instanceof InvalidCommand && error.path === "language"
