/**
 * Authorizes and executes the writes of WebSocket clients. Each write is checked against its collection's
 * schema, because code in a browser cannot be trusted to have used it.
 */
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type { Client } from "@distri/core/Client"
import type * as Collection from "@distri/database/collection/Collection"
import { callAnyRelease } from "@distri/database/protocol/numberedServices"
import { Preview } from "@distri/database/protocol/WriteServices"
import { relying, requestHashOf, usesIn, withRequestHash } from "@distri/functions/node/Inspection"
import {
  type Batch,
  type Operation,
  operatorNames,
  type Operators,
  type Read,
  type SingleOperation,
  type Update,
  type UserOperation
} from "@distri/store/command/Command"
import { InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import type { User } from "../GatewayOptions.ts"
import * as Rules from "../collections/rules.ts"
import type { Settings } from "../settings.ts"
import * as VisibleReplies from "./visibleReplies.ts"

export type CheckedWrites = ReturnType<typeof make>

export const make = (client: Client["Service"], { auth, collections }: Settings) => {
  const exposed = new Map(collections.map((each) => [each.collection, Rules.of(each)]))
  const rebuilders = new Map(collections.map((each) => [each.collection, rebuilder(client, each)]))
  const rulesOf = (name: string) => exposed.get(name)!

  /** Returns the reason why the user may not use the collection `name`, or undefined if the user may. */
  const denialReason = (user: User, use: Rules.Use, name: string) =>
    exposed.has(name)
      ? Rules.permissionsTo(use, name).reduce<string | undefined>(
          (reason, permission) => reason ?? auth.denialReason(user, permission),
          undefined
        )
      : `the gateway does not expose the collection "${name.slice(0, 64)}"`

  /** A request carries independent writes, each with its own result, so a denial fails only one write. */
  const authorize = (...permission: Parameters<typeof denialReason>) => {
    const issue = denialReason(...permission)
    return issue === undefined
      ? Effect.void
      : Effect.fail(new InvalidCommand({ path: "collection", issue }))
  }

  /** A read of a transaction, which fails as a write does. */
  const checkRead = (read: Read, user: User) =>
    Effect.andThen(authorize(user, "read", read.collection), () =>
      rulesOf(read.collection).checkWrite(read)
    )

  const checkOne = Effect.fnUntraced(function* (operation: Operation, user: User) {
    // An operation without a collection is denied, like one on a collection that is not exposed.
    const name = "collection" in operation ? operation.collection : ""
    yield* authorize(user, operation._tag === "AddDocument" ? "add" : "change", name)
    yield* rulesOf(name).checkWrite(operation)
    return yield* rebuilders.get(name)!(operation)
  })

  /** Authorizes and validates an operation, and returns it as rebuilt with the schema. */
  const check = Effect.fnUntraced(function* (operation: Operation, user: User) {
    if (operation._tag !== "Batch") return yield* checkOne(operation, user)
    for (const read of operation.reads ?? []) yield* checkRead(read, user)
    const operations = yield* Effect.forEach(operation.operations, (one) => checkOne(one, user))
    return { _tag: "Batch", operations } satisfies UserOperation
  })

  /** Changes an operation in the same way each time, so that its dry runs and its commit agree. */
  const keepHiddenFields = <O extends UserOperation>(operation: O): O => {
    if (operation._tag === "Batch")
      return { ...operation, operations: operation.operations.map(keepHiddenFields) }
    return operation._tag === "UpdateDocument"
      ? (rulesOf(operation.collection).keepHiddenFields(operation) as O)
      : operation
  }

  const commit = committer(client, rulesOf)

  const write = Effect.fnUntraced(
    function* (operation: Operation, user: User, options: CallOptions) {
      const rebuilt = yield* check(operation, user)
      const requestHash = requestHashOf(operation)
      const dependsOnReads =
        (operation._tag === "Batch" && operation.reads !== undefined) ||
        (requestHash !== undefined && "previewed" in operation)
      const written = yield* dependsOnReads
        ? relying(
            usesIn(rebuilt),
            commit(keepHiddenFields(operation as typeof Batch.Type | Update), options)
          )
        : client.documents.execute(withRequestHash(keepHiddenFields(rebuilt), requestHash), options)
      return yield* VisibleReplies.ofWrite(written, rebuilt, rulesOf)
    },
    (written, _, user) => Effect.mapError(written, Rules.withoutOtherId(auth, user))
  )

  return { denialReason, check, checkRead, keepHiddenFields, rulesOf, write }
}

/**
 * Commits a transaction, which arrives as a `Batch` with `reads`. Only the client can run it again after a
 * conflict, so the gateway makes one attempt. It cannot rebuild the batch, because the hashes of the
 * reads depend on the writes before them. So it checks the documents of a dry run against the schema, and
 * commits only if the batch still writes the same documents. An update with the defaults for its matches (DB82) is
 * committed in the same way.
 */
const committer = (client: Client["Service"], rulesOf: (name: string) => Rules.Rules) =>
  Effect.fnUntraced(function* (batch: typeof Batch.Type | Update, options: CallOptions) {
    // The client may hold advisory locks for this transaction. `isReserved` skips the wait for such locks.
    const request = { write: batch, isReserved: true }
    const preview = yield* Effect.result(
      callAnyRelease(Preview, (service) => client.call(service, request))
    )
    const { hash = conflictingHash, written = [] } =
      preview._tag === "Success" ? preview.success : {}
    const invalidWrite = written.find(
      ({ collection, document }) => !rulesOf(collection).fits(document)
    )
    // The batch is sent even if the dry run failed or is invalid: a retry of a committed batch must get its
    // stored result. Any other batch is then refused, for its own fault or as a conflict (`InvalidCommand`).
    const isStale = requestHashOf(batch) !== undefined && (batch.previewed ?? hash) !== hash
    const execution = client.documents.execute(
      { ...batch, previewed: invalidWrite || isStale ? conflictingHash : hash },
      options
    )
    if (invalidWrite === undefined) return yield* execution
    const issue = `"${String(invalidWrite.document["_id"])}" would not fit the schema of "${invalidWrite.collection}"`
    return yield* Effect.catchTag(execution, "InvalidCommand", () =>
      Effect.fail(new InvalidDocument({ path: "", issue }))
    )
  })

/** As `previewed`, makes a batch conflict, because its real writes have another hash. */
const conflictingHash = 0

/**
 * Returns a function that validates one operation against the schema. It builds an add or an update anew with
 * the typed API, which fills in defaults and attaches the checks that keep an updated document valid.
 */
const rebuilder = (client: Client["Service"], definition: Collection.Any) => {
  const { add, update, updateAll } = client.collection(definition).operations
  const { decodeNew, decodeWhole } = Rules.of(definition)
  return (
    operation: Operation
  ): Effect.Effect<SingleOperation, InvalidCommand | InvalidDocument> => {
    const operators = Struct.pick(operation as Operators, operatorNames) as never
    const options = Struct.pick(operation as Record<string, unknown>, updateOptions) as never
    switch (operation._tag) {
      case "AddDocument":
        return Effect.flatMap(decodeNew(operation.document), add)
      case "UpdateDocument":
        return operation.replace === undefined
          ? update(operation.id, operators, options)
          : Effect.as(decodeWhole({ _id: operation.id, ...operation.replace }), operation)
      case "UpdateDocuments":
        return operation.replace === undefined
          ? updateAll(operation.filter as never, operators, options)
          : notForwarded("a replacement by filter")
      case "DeleteDocument":
      case "DeleteDocuments":
        return Effect.succeed(operation)
      default:
        return notForwarded(operation._tag)
    }
  }
}

const updateOptions = ["if", "ifRev", "upsert", "returning", "sort", "limit", "due", "cursor"]

const notForwarded = (what: string) =>
  Effect.fail(
    new InvalidCommand({
      path: "",
      issue: `the gateway does not forward ${what}; do that in a service`
    })
  )
