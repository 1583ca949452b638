/**
 * Keeps commands out of the log that an older node would not understand (WR10). The language is the version
 * of the commands.
 *
 * If every node supports a language, the first write that uses it enables it, by proposing the command
 * `SetLanguage`. Until then, the cloud can roll back to an earlier release, so a write never enables a later
 * language than it uses (WR14).
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Command, Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import type { InvalidCommand } from "@distri/store/command/Refusal"
import { ReplicatedLog, Unavailable } from "../../../log/ReplicatedLog.ts"
import type { FunctionHost } from "../FunctionHost.ts"
import { requiredLanguage, upgradeNeeded } from "../../protocol/internal/language.ts"
import { mayBeInexact } from "./legacy/language1.ts"
import { OtherNodes, type OutdatedNode } from "./otherNodes.ts"
import { type Check, type Proposal, proposeValid, type Single } from "./propose.ts"
import type { Replica } from "./replica.ts"
import { retryTransient } from "./retryPolicy.ts"

export interface Gate {
  readonly check: Check
  readonly enable: FunctionHost["enableLanguage"]
}

/**
 * Enables a language before a write that uses it. If outdated nodes prevent that, the
 * check downgrades the write to language 1, or refuses it if language 1 cannot express it.
 */
export const make = Effect.fnUntraced(function* (
  append: Single,
  replica: Replica
): Effect.fn.Return<Gate, never, ReplicatedLog> {
  const log = yield* ReplicatedLog
  const nodes = yield* OtherNodes
  const enabled = () => replica.current().language
  /** Unlike `requiredLanguage`, this is also 2 if language 1 can run the command, but with fewer checks. */
  const usedBy = ({ language, operation }: Command) =>
    language === 1 && enabled() === 1 && mayBeInexact(replica.current(), operation) ? 2 : language

  /**
   * Enables the highest of the `used` languages that all nodes support. Returns the nodes that prevent the
   * others.
   */
  const tryEnable = Effect.fnUntraced(function* (
    used: ReadonlyArray<number>,
    operations: ReadonlyArray<Operation>,
    timeout: Duration.Duration
  ) {
    const outdated = yield* nodes.outdatedFor(Math.max(...used))
    const supported = Math.min(...outdated.map((node) => node.language))
    const language = Math.max(...used.filter((each) => each <= supported))
    if (language > enabled()) {
      const operation = { _tag: "SetLanguage", language } as const
      // With "remote", a node without a leader may give up before the timeout (`retryPolicy.ts`).
      yield* append(operation, { _tag: "System" }, `language/${language}`, timeout, "remote")
    } else if (operations.some((operation) => requiredLanguage(operation) > enabled())) {
      // The write is about to be refused with "Nothing was written". But another node may have enabled the
      // language and run an earlier attempt of this write, so this node first catches up with the log.
      yield* Effect.flatMap(retryTransient(log.barrier, timeout), replica.awaitApplied)
    }
    // A language that is enabled stays usable, whatever a node reports.
    return outdated.map((node) => ({ ...node, language: Math.max(node.language, enabled()) }))
  })

  const tryEnableWithin = (
    used: ReadonlyArray<number>,
    operations: ReadonlyArray<Operation>,
    timeoutInput: Duration.Input
  ) => {
    const timeout = Duration.fromInputUnsafe(timeoutInput)
    return tryEnable(used, operations, timeout).pipe(
      Effect.timeout(timeout),
      Effect.mapError(toUnavailable),
      Effect.timed,
      Effect.map(([elapsed, outdated]) => ({
        outdated,
        remaining: Duration.subtract(timeout, elapsed)
      }))
    )
  }

  return {
    enable: (language) =>
      Effect.map(tryEnableWithin([language], [], "5 seconds"), ({ outdated }) =>
        reasonsOf(outdated, language)
      ),
    check: {
      appliesTo: ({ proposals }) => proposals.some(({ command }) => usedBy(command) > enabled()),
      run: (batch, next) => {
        const { proposals, timeout } = batch
        const used = proposals.map(({ command }) => usedBy(command))
        const operations = proposals.map(({ command }) => command.operation)
        return Effect.flatMap(
          tryEnableWithin(used, operations, timeout),
          ({ remaining, outdated }) =>
            proposeValid(next, proposals.map(downgradeProposal(outdated)), {
              ...batch,
              timeout: remaining
            })
        )
      }
    }
  }
})

/** Even if the outcome of `SetLanguage` is unknown, the caller's write has not started. */
const toUnavailable = (error: { readonly _tag: string }) =>
  error instanceof Unavailable ? error : new Unavailable({ reason: "NoLeader" })

const reasonsOf = (outdated: ReadonlyArray<OutdatedNode>, language: number) =>
  outdated.filter((node) => node.language < language).map(({ reason }) => reason)

/** If a node lacks the operation's language, converts it to language 1, or fails if that is impossible. */
const downgrade = (
  operation: Operation,
  outdated: ReadonlyArray<OutdatedNode>
): Result.Result<Operation, InvalidCommand> => {
  const language = Language.of(operation)
  const reasons = reasonsOf(outdated, language)
  if (reasons.length === 0) return Result.succeed(operation)
  return requiredLanguage(operation) > 1
    ? Result.fail(upgradeNeeded(operation, reasons))
    : Result.succeed(Language.withoutSchemaChecks(operation))
}

const downgradeProposal = (outdated: ReadonlyArray<OutdatedNode>) => (proposal: Proposal) =>
  Result.map(downgrade(proposal.command.operation, outdated), (operation): Proposal => {
    const command = { ...proposal.command, language: Language.of(operation), operation }
    return { ...proposal, command, data: CommandCodec.encode(command) }
  })
