/**
 * Authorizes and executes the writes of WebSocket clients. Each write is checked against its collection's
 * schema, because code in a browser cannot be trusted to have used it.
 */
import type { CallOptions, Client } from "@distri/core/client/Client"
import type * as Collection from "@distri/core/database/Collection"
import { previewServiceFor } from "@distri/core/database/DatabaseServicesV2"
import type {
  Batch,
  Operation,
  SingleOperation,
  UserOperation
} from "@distri/store/command/Command"
import { InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { User } from "../../GatewayOptions.ts"
import type { Settings } from "../settings.ts"
import { fieldChecker, newDocumentSchema, strictDecoder } from "../typedWrites.ts"

export type CheckedWrites = ReturnType<typeof make>

export const make = (client: Client["Service"], { auth, collections }: Settings) => {
  const exposed = new Map(
    collections.map((definition) => [
      definition.collection,
      { schema: definition.document, rebuild: rebuilder(client, definition) }
    ])
  )

  /** Returns the reason why the user may not access the collection `name`, or undefined if the user may. */
  const denialReason = (user: User, action: "read" | "write", name: string) =>
    exposed.has(name)
      ? auth.denialReason(user, { action, name })
      : `the gateway does not expose the collection "${name.slice(0, 64)}"`

  /** A request carries independent writes, each with its own result, so a denial fails only one write. */
  const authorize = (...permission: Parameters<typeof denialReason>) => {
    const issue = denialReason(...permission)
    return issue === undefined
      ? Effect.void
      : Effect.fail(new InvalidCommand({ path: "collection", issue }))
  }

  const checkOne = Effect.fnUntraced(function* (operation: Operation, user: User) {
    // An operation without a collection is denied, like one on a collection that is not exposed.
    const name = "collection" in operation ? operation.collection : ""
    yield* authorize(user, "write", name)
    // Except for an add, the result of a write can reveal the contents of a stored document.
    if (operation._tag !== "AddDocument") yield* authorize(user, "read", name)
    return yield* exposed.get(name)!.rebuild(operation)
  })

  /** Authorizes and validates an operation, and returns it as rebuilt with the schema. */
  const check = Effect.fnUntraced(function* (operation: Operation, user: User) {
    if (operation._tag !== "Batch") return yield* checkOne(operation, user)
    for (const { collection } of operation.reads ?? []) yield* authorize(user, "read", collection)
    const operations = yield* Effect.forEach(operation.operations, (one) => checkOne(one, user))
    return { _tag: "Batch", operations } satisfies UserOperation
  })

  /**
   * Commits a transaction, which arrives as a `Batch` with `reads`. Only the client can run it again after a
   * conflict, so the gateway makes one attempt. It must send the batch unchanged, because the hashes of the
   * reads depend on the writes before them. So it checks the documents of a dry run against the schema, and
   * commits only if the batch still writes the same documents.
   */
  const commit = Effect.fnUntraced(function* (batch: typeof Batch.Type, options: CallOptions) {
    // The client may hold advisory locks for this transaction. `isReserved` skips the wait for such locks.
    const request = { write: batch, isReserved: true }
    const preview = yield* Effect.result(client.call(previewServiceFor(request), request))
    const { hash = conflictingHash, written = [] } =
      preview._tag === "Success" ? preview.success : {}
    const invalidWrite = written.find(
      ({ collection, document }) =>
        Schema.decodeUnknownExit(exposed.get(collection)!.schema)(document)._tag === "Failure"
    )
    // The batch is sent even if the dry run failed or is invalid: a retry of a committed batch must get its
    // stored result. Any other batch is then refused, for its own fault or as a conflict (`InvalidCommand`).
    const execution = client.documents.execute(
      { ...batch, previewed: invalidWrite ? conflictingHash : hash },
      options
    )
    if (invalidWrite === undefined) return yield* execution
    const issue = `"${String(invalidWrite.document["_id"])}" would not fit the schema of "${invalidWrite.collection}"`
    return yield* Effect.catchTag(execution, "InvalidCommand", () =>
      Effect.fail(new InvalidDocument({ path: "", issue }))
    )
  })

  const write = (operation: Operation, user: User, options: CallOptions) =>
    Effect.flatMap(check(operation, user), (rebuilt) =>
      operation._tag === "Batch" && operation.reads !== undefined
        ? commit(operation, options)
        : client.documents.execute(rebuilt, options)
    )

  return { denialReason, authorize, check, write }
}

/** As `previewed`, makes a batch conflict, because its real writes have another hash. */
const conflictingHash = 0

/**
 * Returns a function that validates one operation against the schema. It builds an add or an update anew with
 * the typed API, which fills in defaults and attaches the checks that keep an updated document valid.
 */
const rebuilder = (client: Client["Service"], definition: Collection.Any) => {
  const { add, update, updateAll } = client.collection(definition).operations
  const decodeNew = strictDecoder<object>(newDocumentSchema(definition.document))
  const decodeWhole = strictDecoder(definition.document)
  const checkFields = fieldChecker(definition)
  return (
    operation: Operation
  ): Effect.Effect<SingleOperation, InvalidCommand | InvalidDocument> => {
    // The typed API takes the operators and the options as two arguments, and picks their fields by name. So
    // the operation itself serves as both.
    const fields = operation as never
    switch (operation._tag) {
      case "AddDocument":
        return Effect.flatMap(decodeNew(operation.document), add)
      case "UpdateDocument":
        return operation.replace === undefined
          ? Effect.andThen(checkFields(operation), update(operation.id, fields, fields))
          : Effect.as(decodeWhole({ _id: operation.id, ...operation.replace }), operation)
      case "UpdateDocuments":
        return operation.replace === undefined
          ? Effect.andThen(
              checkFields(operation),
              updateAll(operation.filter as never, fields, fields)
            )
          : notForwarded("a replacement by filter")
      case "DeleteDocument":
      case "DeleteDocuments":
        return Effect.succeed(operation)
      default:
        return notForwarded(operation._tag)
    }
  }
}

const notForwarded = (what: string) =>
  Effect.fail(
    new InvalidCommand({
      path: "",
      issue: `the gateway does not forward ${what}; do that in a service`
    })
  )
