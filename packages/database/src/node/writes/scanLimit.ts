/**
 * Enforces `databaseLimits.maxScanned`: runs the searches of a command on this node's replica before the command is
 * appended, and refuses it if one examines too many documents. The log has no such limit, so replicas agree.
 *
 * An engine that keeps the documents enforces a limit from `scanMaxDefault` on by itself. A lower one is enforced
 * here too, because it must not hold for Distri's own writes, such as expiry and the steps of a build.
 */
import * as Effect from "effect/Effect"
import * as Tally from "@distri/store/advice/Tally"
import { applyOperation } from "@distri/store/apply/apply"
import { runRead } from "@distri/store/apply/conflicts"
import * as Draft from "@distri/store/apply/Draft"
import {
  type Command,
  isUserOperation,
  type Read,
  type SingleOperation
} from "@distri/store/command/Command"
import { scanMaxDefault, ScanTooLong } from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import type { Pacer } from "../../caller/pacer.ts"
import { type Check, isRetry, proposeValid } from "./propose.ts"
import { refuse } from "../../protocol/refusals.ts"
import type { Replica } from "../replica/replica.ts"
import { isSystemCollection } from "../replica/systemCollections.ts"
import { selectionOf } from "../../collection/validators.ts"

export const make = Effect.fnUntraced(function* (
  replica: Replica,
  pacer: Pacer,
  max: number = Infinity
): Effect.fn.Return<Check, never, ReplicatedLog> {
  const { documents } = yield* ReplicatedLog
  const isEnforced = max < (documents === undefined ? Infinity : scanMaxDefault)
  const run = documents?.run ?? pacer.run

  const isTooLong = Effect.fnUntraced(function* ({ operation, sender }: Omit<Command, "language">) {
    const [state, steps] = [replica.current(), stepsOf(operation)]
    if (!steps.some(isSearch) || !(yield* run(() => scansTooMuch(state, steps, max)))) return false
    return !(yield* isRetry(documents, state, sender))
  })
  /** While an engine is down, the append tells what became of the command. */
  const check = (command: Omit<Command, "language">): Effect.Effect<void, WriteError> =>
    Effect.flatMap(
      Effect.catchTag(isTooLong(command), "Unavailable", () => Effect.succeed(false)),
      (is) => (is ? refuse(new ScanTooLong("documents", max).refusal) : Effect.void)
    )
  return {
    appliesTo: ({ proposals }) =>
      isEnforced && proposals.some(({ command }) => stepsOf(command.operation).some(isSearch)),
    run: (batch, next) =>
      Effect.flatMap(
        Effect.forEach(batch.proposals, (each) =>
          Effect.result(Effect.as(check(each.command), each))
        ),
        (checked) => proposeValid(next, checked, batch)
      )
  }
})

type Step = Read | SingleOperation

/** The reads and writes of an operation, in the order in which its commit runs them. */
const stepsOf = (operation: Command["operation"]): ReadonlyArray<Step> => {
  if (operation._tag === "CommitMutations")
    return operation.mutations.flatMap(({ batch }) => stepsOf(batch))
  if (operation._tag !== "Batch") return isUserOperation(operation) ? [operation] : []
  const { operations, reads = [] } = operation
  const readsAt = (at: number) => reads.filter(({ position }) => position === at)
  return [
    ...operations.flatMap((each, at) => [...readsAt(at), each]),
    ...readsAt(operations.length)
  ]
}

const isSearch = (step: Step) => "filter" in step && !isSystemCollection(step.collection)

const scansTooMuch = Work.fn(function* (
  state: State,
  steps: ReadonlyArray<Step>,
  max: number
): Work.Steps<boolean> {
  const draft = Draft.dryRun(state)
  let isTooLong = false
  for (const step of steps) {
    if (isSearch(step)) {
      const read = "_tag" in step ? selectionOf(step) : step
      const measured = Tally.measure(
        () => runRead(draft, read),
        () => (isTooLong = true),
        max + 1
      )
      const result = yield* Work.wait(measured)
      // An index counts its entries without examining them, but an engine visits each.
      const isRangeCount = read.count === true && Object.keys(read.filter).length > 0
      if (isTooLong || (isRangeCount && result._tag === "ReadResult" && result.hash > max))
        return true
    }
    // The commit will be refused here too.
    if ("_tag" in step && (yield* Work.wait(applyOperation(draft, step)))._tag !== "Written") break
  }
  return false
})
