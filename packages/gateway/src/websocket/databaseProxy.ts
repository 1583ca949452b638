/**
 * Forwards the database requests of WebSocket clients: reads, transactions and writes.
 *
 * To these clients the gateway is the only node of the cloud. So where a reply names a node for later
 * requests, the gateway puts in its own address, `gatewayAddress`.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { UnknownOutcome } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type { Client } from "@distri/core/Client"
import { WriteError } from "@distri/database/protocol/DatabaseError"
import {
  DatabaseServices,
  Execute,
  ExecuteAll,
  ListBuilds,
  OpenSession
} from "@distri/database/node/DatabaseServices"
import { aliasesOf, callAnyRelease } from "@distri/database/protocol/numberedServices"
import { databaseKindOf, numberedNames } from "@distri/rpc/calls/serviceNames"
import { Aggregate } from "@distri/database/protocol/QueryServices"
import { Watch } from "@distri/database/protocol/WatchService"
import { ExecuteAllV2, ExecuteV2, Preview, Reserve } from "@distri/database/protocol/WriteServices"
import * as GeneratedKey from "@distri/rpc/request/GeneratedKey"
import { NotAuthorized } from "@distri/rpc/request/RpcError"
import type * as Service from "@distri/rpc/service/Service"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { InvalidCommand } from "@distri/store/command/Refusal"
import { Query } from "@distri/store/query/Query"
import type { User } from "../GatewayOptions.ts"
import { type Auth, type Forwarded, scopedKey } from "../auth.ts"
import { withoutOtherId } from "../collections/rules.ts"
import type { Settings } from "../settings.ts"
import { type CheckedWrites, make as makeCheckedWrites } from "./checkedWrites.ts"
import * as VisibleReplies from "./visibleReplies.ts"
import { address as gatewayAddress } from "./wire.ts"

export interface Forwarder {
  readonly service: Service.Any
  readonly forward: (
    payload: never,
    user: User,
    /** Its `idempotencyKey`, if any, is already scoped to `user`. */
    options: CallOptions,
    /** Differs from `user` if the connection has authenticated again since the request arrived. */
    latestUser: () => User,
    /** Selects the headers to pass on, given those that the page has set for a call or a subscription. */
    headersOf: (claimed: Forwarded) => Forwarded
  ) => Effect.Effect<unknown, unknown>
}

export const databaseForwarders = (
  client: Client["Service"],
  settings: Settings
): ReadonlyArray<Forwarder> => {
  const checkedWrites = makeCheckedWrites(client, settings)
  const reads = Array.from<Service.Any>(DatabaseServices.requests.values()).filter(
    ({ _tag }) => !numberedNames.has(_tag) && ["read", "poll"].includes(databaseKindOf(_tag)!)
  )
  const forwarders = [
    ...reads.map((service) =>
      service._tag === ListBuilds._tag ? noBuilds : readForwarder(client, checkedWrites, service)
    ),
    ...transactionForwarders(client, checkedWrites, settings.auth),
    ...writeForwarders(checkedWrites)
  ].flatMap(({ forward, service }) =>
    [service, ...aliasesOf(service)].map((each) => ({ service: each, forward }))
  )
  if (settings.collections.length === 0) return forwarders
  return forwarders.map(({ forward, service }) => ({
    service,
    forward: (...request) => Effect.andThen(settings.auth.askGate, () => forward(...request))
  }))
}

/** A page cannot change a definition, so it has no builds to wait for. */
const noBuilds: Forwarder = { service: ListBuilds, forward: () => Effect.succeed([]) }

/** Some services nest the query under `query`; the others have `collection` at the top level. */
type ReadRequest = (Query & { readonly query?: Query; readonly cursor?: string }) | undefined

/** A read that names no collection is denied. */
const readForwarder = (
  client: Client["Service"],
  { denialReason, rulesOf }: CheckedWrites,
  service: Service.Any
): Forwarder => ({
  service,
  forward: Effect.fnUntraced(function* (payload: ReadRequest, user, options) {
    const query = payload?.query ?? payload ?? { collection: "" }
    const reason = denialReason(user, "read", query.collection ?? "")
    if (reason !== undefined) return yield* new NotAuthorized({ service: service._tag, reason })
    const rules = rulesOf(query.collection)
    // The sort of an aggregation names the fields of its groups.
    yield* rules.checkRead(service === Aggregate ? { ...query, sort: [] } : query)
    // `documents.read` finds the node that holds the snapshot of a cursor.
    const reply = yield* payload?.cursor === undefined
      ? client.call(service, payload, options)
      : client.documents.read(Struct.pick(query, queryMembers), {
          ...Struct.pick(payload as Record<string, unknown>, pageOptions),
          ...options
        })
    const visible = yield* VisibleReplies.ofRead(reply, query, rules)
    // A watch sends its next poll to the `node` of the reply.
    return service === Watch ? { ...(visible as object), node: gatewayAddress } : visible
  })
})

const queryMembers = Struct.keys(Query.fields)
const pageOptions = ["cursor", "limit", "skip", "mode", "total", "consistency", "maxLag"]

const transactionForwarders = (
  { call }: Client["Service"],
  { check, checkRead, denialReason, keepHiddenFields, rulesOf }: CheckedWrites,
  auth: Auth
): ReadonlyArray<Forwarder> => [
  {
    service: Preview,
    forward: Effect.fnUntraced(function* (request: Service.Payload<typeof Preview>, user, options) {
      const { read, write } = request
      if (read !== undefined) yield* checkRead(read, user)
      if (write !== undefined) yield* check(write, user)
      const payload = write ? { ...request, write: keepHiddenFields(write) } : request
      const reply = yield* Effect.mapError(
        callAnyRelease(Preview, (service) => call(service, payload, options)),
        withoutOtherId(auth, user)
      )
      const visible = yield* VisibleReplies.ofPreview(reply, read, rulesOf)
      return { ...visible, snapshot: { ...reply.snapshot, home: gatewayAddress } }
    })
  },
  {
    service: Reserve,
    // A reservation (an advisory lock) delays other writers, so it covers only what the user may both read
    // and write. Each key is `collection/id`, or `collection/` for a whole collection.
    forward: ({ keys, leaseMs, transaction }: Service.Payload<typeof Reserve>, user, options) => {
      const allowed = keys.filter((key) => !denialReason(user, "change", key.split("/")[0]!))
      return call(
        Reserve,
        {
          keys: allowed,
          leaseMs,
          ...(transaction && { transaction: scopedKey(user, transaction) })
        },
        options
      )
    }
  }
]

const isWriteError: (error: unknown) => boolean = Schema.is(WriteError)

/**
 * On this error the client retries, or reports the unknown outcome with its own idempotency key. The two
 * fields are placeholders.
 */
const failWithUnknownOutcome = () =>
  Effect.fail(new UnknownOutcome({ service: "a write", node: "a node" }))

/**
 * The gateway opens no session in the database for a client. It sends each command of the client's session
 * with an idempotency key made of the user, the session id and the sequence number. So a session needs no
 * state, works through any gateway, and cannot be used by another user.
 */
const writeForwarders = (checkedWrites: CheckedWrites): ReadonlyArray<Forwarder> => {
  const write: CheckedWrites["write"] = (...args) =>
    Effect.catchTag(checkedWrites.write(...args), "Ambiguous", failWithUnknownOutcome)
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
    const idempotencyKey = scopedKey(user, `session/${sender.session}/${sender.seq}`)
    const written = write(operation, user, { ...options, idempotencyKey })
    return Effect.provideService(written, GeneratedKey.Derived, idempotencyKey)
  }
  const execute: Forwarder["forward"] = (
    { operation }: Service.Payload<typeof Execute>,
    user,
    options
  ) => write(operation, user, options)
  const executeAll = Effect.fnUntraced(function* (
    { commands }: Service.Payload<typeof ExecuteAll>,
    user: User,
    options: CallOptions
  ) {
    const results = yield* Effect.forEach(
      commands,
      (data) => Effect.result(writeCommand(data, user, options)),
      { concurrency: 32 }
    )
    // A `WriteError` is the result of one command. Any other error fails the whole request.
    const requestFailure = results
      .filter(Result.isFailure)
      .find(({ failure }) => !isWriteError(failure))
    if (requestFailure === undefined) return results.map(Result.merge)
    // With several commands, the others may have taken effect.
    return yield* commands.length === 1
      ? Effect.fail(requestFailure.failure)
      : failWithUnknownOutcome()
  })
  return [
    {
      service: OpenSession,
      // The idempotency key of the request becomes the session id.
      forward: (_, __, { idempotencyKey = "" }) => Effect.succeed(idempotencyKey)
    },
    ...[Execute, ExecuteV2].map((service) => ({ service, forward: execute })),
    ...[ExecuteAll, ExecuteAllV2].map((service) => ({ service, forward: executeAll }))
  ]
}
