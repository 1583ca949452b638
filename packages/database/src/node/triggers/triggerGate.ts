/** Refuses a write that is no mutation's if its collection has triggers, which only a `Transaction` runs (TG6). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Command, Operation } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { uncheckedKeySuffix } from "../../protocol/swapKey.ts"
import type { Declaration } from "../pure/TriggersInForce.ts"
import { type Check, isRetry, proposeValid } from "../writes/propose.ts"
import type { Replica } from "../replica/replica.ts"
import { inForce, quote } from "./triggerRecords.ts"
import { CurrentTriggers } from "./triggers.ts"

const IsUpkeep = Context.Reference("@distri/core/IsUpkeep", { defaultValue: () => false })

/** For Distri's own writes that change nothing which reads show. */
export const asUpkeep = Effect.provideService(IsUpkeep, true)

const onDeletes = (triggers: ReadonlyArray<Declaration>) =>
  triggers.filter(({ on }) => on.includes("delete"))

/** Returns a sentence if the stored collection has kept an expiry that its program no longer declares. */
export const findStoredExpiry = (state: State, name: string, all: ReadonlyArray<Declaration>) =>
  Tree.get(state.collections, name)?.options.expires !== undefined && onDeletes(all).length > 0
    ? `the documents of "${name}" still expire, which skips ${quote(onDeletes(all))}; run distri db index ${name} --expires "", and then backfill`
    : undefined

export const make = Effect.fnUntraced(function* (replica: Replica) {
  const [triggers, { documents }] = [yield* CurrentTriggers, yield* ReplicatedLog]

  const issueOf = (operation: Operation): string | undefined => {
    if (operation._tag === "Batch") return operation.operations.map(issueOf).find(Boolean)
    if (!("collection" in operation)) return undefined
    const { _tag, collection } = operation
    const state = replica.current()
    const recorded = inForce(state, collection)
    const all = triggers.of(collection) ?? (recorded && triggers.lacking(collection, recorded))
    if (all === undefined) return undefined
    const has = `"${collection}" has triggers (${quote(all)}), which`
    const stored = Tree.get(state.collections, collection)
    if (operation._tag === "AlterCollection") {
      const adds = operation.expires !== undefined && stored?.options.expires === undefined
      return adds && onDeletes([...all, ...(recorded ?? [])]).length > 0
        ? `${has} an expiry would skip; delete old documents with keep or a job`
        : undefined
    }
    if (_tag === "DeleteCollection") {
      return stored && Base.size(stored) > 0
        ? `${has} a drop would skip; use "distri db drop", which deletes the documents first`
        : undefined
    }
    // No document has revision 0, so that write is only a probe.
    return /Documents?$/.test(_tag) && Object(operation).ifRev !== 0
      ? `${has} a direct write would skip; write it with db in a mutation, or with "distri db" and the cloud key`
      : undefined
  }

  const mayPass = Effect.fnUntraced(function* ({ sender }: Command) {
    if (yield* IsUpkeep) return true
    const isUnchecked = sender._tag === "Key" && sender.key.endsWith(uncheckedKeySuffix)
    if (isUnchecked && (yield* CurrentRequest).isOperator === true) return true
    return yield* isRetry(documents, replica.current(), sender)
  })

  const check: Check = {
    appliesTo: ({ kind, proposals }) =>
      kind !== "commits" &&
      (triggers.all.length > 0 || triggers.hasRecords(replica.current())) &&
      proposals.some(({ command }) => issueOf(command.operation) !== undefined),
    run: (batch, next) =>
      Effect.forEach(batch.proposals, (proposal) => {
        const issue = issueOf(proposal.command.operation)
        if (issue === undefined) return Effect.succeed(Result.succeed(proposal))
        return Effect.map(mayPass(proposal.command), (passes) =>
          passes ? Result.succeed(proposal) : Result.fail(new InvalidCommand({ path: "", issue }))
        )
      }).pipe(Effect.flatMap((checked) => proposeValid(next, checked, batch)))
  }
  return check
})
