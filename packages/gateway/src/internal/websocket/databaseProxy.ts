/**
 * Forwards the database requests of WebSocket clients. A read passes if the user may read its collection. A
 * write is rebuilt with the collection's schema, because code in a browser cannot be trusted to have used it.
 */
import { UnknownOutcome } from "@distri/core/client/CallError"
import type { CallOptions, Client } from "@distri/core/client/Client"
import type * as Collection from "@distri/core/database/Collection"
import { WriteError } from "@distri/core/database/DatabaseError"
import {
  DatabaseServices,
  Execute,
  ExecuteAll,
  OpenSession
} from "@distri/core/database/DatabaseServices"
import { Ambiguous } from "@distri/core/log/ReplicatedLog"
import { NotAuthorized } from "@distri/core/rpc/RpcError"
import * as Service from "@distri/core/rpc/Service"
import type { Operation, SingleOperation, UserOperation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { InvalidCommand, type InvalidDocument } from "@distri/store/command/Refusal"
import type { Query } from "@distri/store/query/Query"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { User } from "../../GatewayOptions.ts"
import { scopedKey } from "../auth.ts"
import type { Settings } from "../settings.ts"
import { newDocumentSchema, pathChecker, strictDecoder } from "../typedWrites.ts"
import { address } from "./wire.ts"

export interface Forwarder {
  readonly service: Service.Any
  readonly forward: (
    payload: never,
    user: User,
    options: CallOptions
  ) => Effect.Effect<unknown, unknown>
}

type Denial = (user: User, action: "read" | "write", collection: string) => string | undefined

export const databaseForwarders = (
  client: Client["Service"],
  { auth, collections }: Settings
): ReadonlyArray<Forwarder> => {
  const checks = new Map(
    collections.map((definition) => [definition.collection, schemaCheck(client, definition)])
  )
  const denial: Denial = (user, action, name) =>
    checks.has(name)
      ? auth.denial(user, { action, name })
      : `the gateway does not expose the collection "${name.slice(0, 64)}"`

  // A request carries independent writes, each with its own result, so a denial has to be a `WriteError`.
  const checkOne = (operation: Operation, user: User) => {
    const name = "collection" in operation ? operation.collection : ""
    const issue = denial(user, "write", name)
    return issue === undefined
      ? checks.get(name)!(operation)
      : Effect.fail(new InvalidCommand({ path: "collection", issue }))
  }
  const write: Write = Effect.fnUntraced(function* (operation, user, options) {
    const checked: UserOperation =
      operation._tag === "Batch"
        ? {
            _tag: "Batch",
            operations: yield* Effect.forEach(operation.operations, (one) => checkOne(one, user))
          }
        : yield* checkOne(operation, user)
    return yield* client.documents.execute(checked, options)
  })

  const reads = Array.from<Service.Any>(DatabaseServices.requests.values()).filter(
    (service) => Service.optionsOf(service).repeat === "read"
  )
  return [
    ...reads.map((service) => readForwarder(client, denial, service)),
    ...writeForwarders(write)
  ]
}

const readForwarder = (
  client: Client["Service"],
  denial: Denial,
  service: Service.Any
): Forwarder => ({
  service,
  forward: (
    payload: Query & { readonly query?: Query; readonly cursor?: string },
    user,
    options
  ) => {
    const query = payload.query ?? payload
    const reason = denial(user, "read", query.collection)
    if (reason !== undefined)
      return Effect.fail(new NotAuthorized({ service: service._tag, reason }))
    // `documents.read` finds the node that holds the snapshot of a cursor.
    if (payload.cursor !== undefined)
      return client.documents.read(query, { ...payload, ...options })
    // A watch sends its next poll to the `node` of the reply.
    return Effect.map(client.call(service, payload, options), (reply) =>
      service._tag === "Watch" ? { ...(reply as object), node: address } : reply
    )
  }
})

type Write = (
  operation: Operation,
  user: User,
  options: CallOptions
) => ReturnType<Client["Service"]["documents"]["execute"]>

const isWriteError = Schema.is(WriteError)

/**
 * The session of a client exists only as a prefix of idempotency keys. So it needs no state, works through any
 * gateway, and cannot be used by another user.
 */
const writeForwarders = (write: Write): ReadonlyArray<Forwarder> => {
  const writeCommand = (data: Uint8Array, user: User, options: CallOptions) => {
    const decoded = CommandCodec.decode(data)
    if (decoded._tag !== "Known" || decoded.command.sender._tag !== "Session")
      return Effect.fail(
        new InvalidCommand({
          path: "",
          issue: "the gateway does not know this command; upgrade it"
        })
      )
    const { operation, sender } = decoded.command
    const key = `session/${sender.session}/${sender.seq}`
    return write(operation, user, { ...options, idempotencyKey: scopedKey(user, key) })
  }
  return [
    {
      service: OpenSession,
      forward: (_, __, { idempotencyKey = "" }) => Effect.succeed(idempotencyKey)
    },
    {
      service: Execute,
      forward: ({ operation }: Service.Payload<typeof Execute>, user, options) =>
        Effect.catchTag(write(operation, user, options), "Ambiguous", () => unknownOutcome(Execute))
    },
    {
      service: ExecuteAll,
      forward: Effect.fnUntraced(function* (
        { commands }: Service.Payload<typeof ExecuteAll>,
        user,
        options
      ) {
        const results = yield* Effect.forEach(
          commands,
          (data) => Effect.result(writeCommand(data, user, options)),
          {
            concurrency: 32
          }
        )
        const errors = results.filter(Result.isFailure).map(({ failure }) => failure)
        const undecided = errors.filter(
          (error) => error instanceof Ambiguous || !isWriteError(error)
        )
        if (undecided.length === 0) return results.map(Result.merge)
        const isOnlyError = commands.length === 1 && undecided[0]!._tag !== "Ambiguous"
        return yield* isOnlyError ? Effect.fail(undecided[0]) : unknownOutcome(ExecuteAll)
      })
    }
  ]
}

/** The client then sends the request again, or reports the unknown outcome with its own key. */
const unknownOutcome = ({ _tag }: Service.Any) =>
  Effect.fail(new UnknownOutcome({ service: _tag, node: "a node" }))

const schemaCheck = (client: Client["Service"], definition: Collection.Any) => {
  const { operations } = client.collection(definition)
  const decodeNew = strictDecoder<object>(newDocumentSchema(definition.document))
  const decodeWhole = strictDecoder(definition.document)
  const checkPaths = pathChecker(definition)
  return (
    operation: Operation
  ): Effect.Effect<SingleOperation, InvalidCommand | InvalidDocument> => {
    switch (operation._tag) {
      case "AddDocument":
        return Effect.flatMap(decodeNew(operation.document), operations.add)
      case "UpdateDocument":
        return operation.replace === undefined
          ? Effect.andThen(
              checkPaths(operation),
              operations.update(operation.id, operation as never, operation)
            )
          : Effect.as(decodeWhole({ _id: operation.id, ...operation.replace }), operation)
      case "DeleteDocument":
      case "DeleteDocuments":
        return Effect.succeed(operation)
      default:
        return Effect.fail(
          new InvalidCommand({
            path: "",
            issue: `the gateway does not forward ${operation._tag}; do that in a service`
          })
        )
    }
  }
}
