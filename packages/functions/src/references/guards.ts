/**
 * Lets the log validate what has been found for a write that names the id of a parent (RF9).
 *
 * Its batch gets reads, the *guards*: a parent that it does not add still exists, and one that it may add has no more
 * children than before. A direct write becomes a batch for that. An idempotency key still recognizes the changed
 * command, because its sender has the fingerprint.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Operation, Read, SingleOperation } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import type { Written } from "@distri/store/command/Result"
import { isConflict } from "@distri/store/command/retries"
import * as Filter from "@distri/store/filter/Filter"
import { conjunctsOf } from "@distri/store/query/Selection"
import { isId } from "@distri/store/value/Canonical"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import type { Any } from "@distri/database/collection/schema/Definition"
import { operationsOf } from "@distri/database/collection/validators"
import { encode, type Proposal } from "@distri/database/node/writes/propose"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { Host } from "../Host.ts"
import type { Source } from "../stored/scan.ts"
import { linksTo, missingOf, referring } from "./edges.ts"
import { createIfMissing, Notices } from "./notices.ts"
import { Cascades } from "./storage.ts"
import { counted } from "./sweep.ts"

type Guard = Read & { readonly position: number; readonly hash: number }

/** The id under which it may add a document, unless that is a generated one. */
export const targetOf = (operation: Operation): string | undefined => {
  let id = operation._tag === "AddDocument" ? operation.document["_id"] : undefined
  if ("upsert" in operation && operation.upsert === true) {
    const parsed = Filter.parse("id" in operation ? { _id: operation.id } : operation.filter)
    const named = (parsed._tag === "Filter" ? conjunctsOf(parsed.node) : []).flatMap((it) =>
      it._tag === "Field" && it.test._tag === "Eq" && it.path.text === "_id" ? [it.test.value] : []
    )
    id = named.at(-1) ?? operation.replace?.["_id"]
  }
  return isId(id) ? id : undefined
}

/** `targets` has the result of `targetOf` for each operation on a parent. `changes` are those of the dry run. */
export const find = Effect.fnUntraced(function* (
  host: Host,
  source: Source,
  operations: ReadonlyArray<SingleOperation>,
  targets: ReadonlyArray<string | undefined>,
  changes: ReadonlyArray<Change | Dropped>
) {
  const guards: Array<Guard> = []
  const create = ({ collection }: Any) => createIfMissing(host, collection)
  // A parent must still exist after the deletes that precede its upsert.
  let position = 0
  const all = operations.flatMap(({ _tag, collection }, at) => {
    if (_tag.startsWith("Delete")) position = at + 1
    return targets[at] === undefined ? [] : { collection, id: targets[at], position }
  })
  for (const group of Object.values(Arr.groupBy(all, (it) => `${it.collection} ${it.position}`))) {
    const { collection, position } = group[0]
    const values = Arr.dedupe(group.map(({ id }) => id))
    const added = changes.flatMap((it) =>
      it.collection === collection && it.kind === "added" ? it.id : []
    )
    guards.push(...(yield* ofIds(source, { collection, values, added, position }, create)))
  }
  return guards
})

interface Ids {
  readonly collection: string
  readonly values: ReadonlyArray<string>
  /** Those that the write adds although `source` has them. */
  readonly added?: ReadonlyArray<string>
  /** After how many operations the others must still exist. */
  readonly position?: number
}

/** `source` is the state before the write. `create` must bring a collection into being before the commit. */
export const ofIds = Effect.fnUntraced(function* <E>(
  source: Source,
  { added = [], collection, position = 0, values }: Ids,
  create: (definition: Any) => Effect.Effect<unknown, E>
) {
  const absent = yield* missingOf(source, { collection, key: "_id", values })
  const missing = new Set([...absent, ...added])
  const [kept, ids] = [false, true].map((is) => values.filter((id) => missing.has(id) === is))
  const guards: Array<Guard> = []
  for (const link of ids!.length > 0 ? linksTo(source, collection) : [])
    guards.push(...(yield* Effect.orDie(counted(source, referring(link, ids!)))))
  // Children came before their parent. Should another write add and delete it, only the records tell.
  for (const records of guards.some(({ hash }) => hash > 0) ? [Notices, Cascades] : []) {
    const read = { collection: records.collection, filter: { collection, values: { $in: ids! } } }
    const [known] = yield* Effect.orDie(counted(source, read))
    yield* create(records)
    guards.push(known ?? { ...read, count: true, position: 0, hash: 0 })
  }
  const filter = { _id: { $in: kept! } }
  if (kept!.length > 0)
    guards.push({ collection, filter, count: true, position, hash: kept!.length })
  return guards
})

export const add = (
  proposal: Proposal,
  guards: ReadonlyArray<Guard>,
  languageMax: number
): Result.Result<Proposal, WriteError> => {
  if (guards.length === 0) return Result.succeed(proposal)
  const { operation: given, sender } = proposal.command
  const { previewed, ...rest } = given as Operation & { readonly previewed?: number }
  const operation: Operation = {
    _tag: "Batch",
    operations: operationsOf(rest as SingleOperation),
    reads: [...guards, ...(("reads" in given && given.reads) || [])],
    ...(previewed !== undefined && { previewed })
  }
  const command = { language: Language.of(operation), sender, operation }
  return command.language > languageMax
    ? Result.succeed(proposal)
    : Result.map(Work.finish(encode(command)), (data) => ({ ...proposal, command, data }))
}

type Outcome = Result.Result<Written, WriteError>

/** Gives an outcome the form that `operation` would have had without its batch. */
export const unwrap = (operation: Operation, outcome: Outcome): Outcome => {
  const id = targetOf(operation)
  if (id === undefined) return outcome
  return Result.mapBoth(outcome, {
    onFailure: (error) => (error._tag === "BatchRefused" ? error.reason : error),
    onSuccess: (written) =>
      operation._tag === "UpdateDocuments" && operation.limit !== 1 && written.matched > 0
        ? written
        : { ...written, id }
  })
}

/**
 * The proposal to check again, if only its guards have failed. A write with reads of its own is repeated by its caller.
 *
 * A session has stored the conflict under the write's number. So the write continues under a key, which every retry
 * derives likewise. No caller can choose that key, because it has the form of a ticket.
 */
export const again = (proposal: Proposal, outcome: Outcome): Proposal | undefined => {
  const { operation, sender: first } = proposal.command
  if (!isConflict(Result.merge(outcome)) || "previewed" in operation || "reads" in operation)
    return undefined
  if (first._tag !== "Session") return proposal
  const key = `session/again/${first.seq}`
  const sender = { _tag: "Key", owner: first.session, key, fingerprint: 0 } as const
  const command = { ...proposal.command, sender }
  const data = Result.getOrUndefined(Work.finish(encode(command)))
  return data && { id: proposal.id, command, data }
}
