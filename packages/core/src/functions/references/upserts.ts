/**
 * Keeps the upsert of a parent from adding it again, if a delete or an expiry comes between its check and its append
 * (RF9). An idempotency key still recognizes the changed command, because its sender has the fingerprint.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Operation } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import { ConditionFailed } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import * as Filter from "@distri/store/filter/Filter"
import { conjunctsOf } from "@distri/store/query/Selection"
import * as Work from "@distri/store/Work"
import { encode, type Proposal } from "../../database/node/internal/propose.ts"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import type { Source } from "../stored/scan.ts"
import { hasDependents, missingOf } from "./edges.ts"
import { whyTaken } from "./reuse.ts"
import { chunksOf, type Gone, merge } from "./storage.ts"

/** The ids under which its upserts would add a document. */
const targetsOf = (operation: Operation): Array<Gone> => {
  if (operation._tag === "Batch") return operation.operations.flatMap(targetsOf)
  if (!("upsert" in operation) || operation.upsert !== true) return []
  const parsed = Filter.parse("id" in operation ? { _id: operation.id } : operation.filter)
  const named = (parsed._tag === "Filter" ? conjunctsOf(parsed.node) : []).flatMap((it) =>
    it._tag === "Field" && it.test._tag === "Eq" && it.path.text === "_id" ? [it.test.value] : []
  )
  const id = named.at(-1) ?? operation.replace?.["_id"]
  return typeof id === "string"
    ? [{ collection: operation.collection, key: "_id", values: [id] }]
    : []
}

/** The stored documents that `operation` upserts, in groups of which each has children. */
export const parentsOf = Effect.fnUntraced(function* (
  source: Source,
  collections: ReadonlySet<string>,
  operation: Operation
) {
  const found: Array<Gone> = []
  for (const each of merge(targetsOf(operation)).flatMap(chunksOf)) {
    if (!collections.has(each.collection) || !(yield* hasDependents(source, each))) continue
    const missing = yield* missingOf(source, each)
    const values = [...new Set(each.values)].filter((id) => !missing.includes(id))
    if (values.length > 0) found.push({ ...each, values })
  }
  return found
})

/** The same write, except that it changes nothing once one of `parents` is missing. */
export const withoutReuse = (
  proposal: Proposal,
  parents: ReadonlyArray<Gone>,
  languageMax: number
): Result.Result<Proposal, WriteError> => {
  const { operation: given, sender } = proposal.command
  // The hash of a preview already tells an add from an update.
  if (parents.length === 0 || "previewed" in given) return Result.succeed(proposal)
  const counts = parents.map(({ collection, values }) => {
    const filter = { _id: { $in: values } }
    return { collection, filter, count: true, position: 0, hash: values.length } as const
  })
  const operation: Operation =
    given._tag === "Batch"
      ? { ...given, reads: [...counts, ...(given.reads ?? [])] }
      : ({ ...given, upsert: false } as Operation)
  const command = { language: Language.of(operation), sender, operation }
  return command.language > languageMax
    ? Result.succeed(proposal)
    : Result.map(Work.finish(encode(command)), (data) => ({ ...proposal, command, data }))
}

/** An upsert finds nothing only after `withoutReuse`. A batch fails with a conflict instead. */
export const explain = (operation: Operation, result: Result.Result<Written, WriteError>) => {
  const isMissing = Result.isFailure(result)
    ? result.failure._tag === "DocumentNotFound"
    : result.success.matched + result.success.modified === 0
  const [target] = isMissing && operation._tag !== "Batch" ? targetsOf(operation) : []
  return target
    ? Result.fail(new ConditionFailed({ issue: whyTaken(target.collection, target.values[0]!) }))
    : result
}
