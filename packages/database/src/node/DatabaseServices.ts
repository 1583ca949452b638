/** The group of all RPC services of the database, with their handlers. Clients import only `protocol/`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Result from "effect/Result"
import { CollectionNotFound, InvalidCommand, InvalidQuery } from "@distri/store/command/Refusal"
import type { UserOperation, UserOperation as Operation } from "@distri/store/command/Command"
import type { Found } from "@distri/store/command/Result"
import type { Principal } from "@distri/rpc/request/Access"
import { CurrentRequest, timeLeft } from "@distri/rpc/request/RequestContext"
import { numberedNames } from "@distri/rpc/calls/serviceNames"
import type { Database } from "./Database.ts"
import {
  AddDocument,
  CountDocuments,
  CreateCollection,
  DeleteCollection,
  DeleteDocument,
  DescribeCollection,
  Execute,
  ExecuteAll,
  ExplainQuery,
  GetDocument,
  GetDocuments,
  ListBuilds,
  OpenSession,
  ReadCollection,
  UpdateDocument
} from "../protocol/DocumentServices.ts"
import { makeHandlers as makeQueryHandlers } from "./QueryServices.ts"
import { UncopiedDatabase } from "./RawDatabase.ts"
import {
  isListed,
  isSystemCollection,
  systemAccessError,
  systemWriteError
} from "./replica/systemCollections.ts"
import * as JsonApi from "../protocol/jsonApi.ts"
import { redirectAmbiguous, redirectUnavailable, serveRead } from "./replica/redirect.ts"
import { refuse } from "../protocol/refusals.ts"
import { reliedHeader } from "../protocol/MissingIndexes.ts"
import { aliasesOf } from "../protocol/numberedServices.ts"
import { Aggregate, Distinct, Explain, Find, LiveQuery } from "../protocol/QueryServices.ts"
import { Watch } from "../protocol/WatchService.ts"
import { ExecuteAllV2, ExecuteV2, Preview, Reserve } from "../protocol/WriteServices.ts"

export * from "../protocol/DocumentServices.ts"
export { isWrite } from "@distri/rpc/calls/serviceNames"

const services = [
  CreateCollection,
  DeleteCollection,
  AddDocument,
  UpdateDocument,
  DeleteDocument,
  OpenSession,
  Execute,
  ExecuteAll,
  ReadCollection,
  GetDocument,
  GetDocuments,
  CountDocuments,
  ExplainQuery,
  DescribeCollection,
  ListBuilds,
  Watch,
  Find,
  Explain,
  Aggregate,
  Distinct,
  LiveQuery,
  ExecuteV2,
  ExecuteAllV2,
  Preview,
  Reserve
]

/** @category protocols */
export class DatabaseServices extends RpcGroup.make(
  ...services,
  ...services.flatMap((each) => aliasesOf(each))
) {
  /** Serves this node's database. */
  static readonly layer = DatabaseServices.toLayer(
    Effect.gen(function* () {
      const database = hideSystemCollections(yield* UncopiedDatabase)
      const { documents, getAll, getNow, poll: pollWatch } = database
      const { execute, executeAll, openSession } = makeWriteHandlers(database)

      const executeReturningId = (operation: UserOperation) =>
        Effect.map(execute(operation), ({ id = "", version }) => ({ _id: id, version }))
      const handlers = DatabaseServices.of({
        ...(yield* makeQueryHandlers(database)),
        CreateCollection: (payload) => execute({ _tag: "CreateCollection", ...payload }),
        DeleteCollection: (payload) => execute({ _tag: "DeleteCollection", ...payload }),
        AddDocument: (payload) => executeReturningId({ _tag: "AddDocument", ...payload }),
        UpdateDocument: ({ collection, document }) =>
          executeReturningId(JsonApi.upsertOperation(collection, document)),
        DeleteDocument: (payload) => execute({ _tag: "DeleteDocuments", ...payload }),
        OpenSession: openSession,
        ExecuteAll: executeAll,
        Execute: ({ operation }) => execute(operation),
        "distri/ExecuteAll": executeAll,
        "distri/Execute": ({ operation }) => execute(operation),
        "distri/Preview": (request) => {
          const { read, write } = request
          const refused = (write && systemWriteError(write)) ?? (read && systemAccessError(read))
          return refused === undefined
            ? serveRead(({ timeout }) => database.preview(request, timeout))
            : refuse(refused)
        },
        "distri/Reserve": (reservation) => database.reserve(reservation),
        ReadCollection: ({ query, ...options }) =>
          serveRead(({ timeout }) => documents.read(query, { ...options, timeout })),
        GetDocument: ({ collection, id, ...options }, { client }) => {
          const request = Context.getOrUndefined(client.annotations, CurrentRequest)
          // Fast path: `getNow` answers synchronously, unless the read has to wait.
          const immediate = request && getNow?.(collection, id, options, request)
          if (immediate !== undefined) return Effect.mapEager(immediate, toGetDocumentReply)
          return Effect.map(
            serveRead(({ timeout }) => documents.get(collection, id, { ...options, timeout })),
            toGetDocumentReply
          )
        },
        "distri/GetDocuments": ({ collection, ids, ...options }) =>
          serveRead(({ timeout }) => getAll(collection, ids, { ...options, timeout })),
        CountDocuments: ({ collection, filter, ...options }) =>
          serveRead(({ timeout }) => documents.count(collection, filter, { ...options, timeout })),
        ExplainQuery: ({ query, ...options }) =>
          serveRead(({ timeout }) => documents.explain(query, { ...options, timeout })),
        "distri/DescribeCollection": ({ collection }) =>
          serveRead((options) => documents.describe(collection, options)),
        "distri/ListBuilds": (options) =>
          serveRead(({ timeout }) => documents.builds({ ...options, timeout })),
        Watch: (request) =>
          Effect.tapErrorTag(pollWatch(request), "Unavailable", redirectUnavailable)
      })
      for (const { _tag } of [
        GetDocument,
        GetDocuments,
        CountDocuments,
        Find,
        Aggregate,
        Distinct,
        Preview
      ]) {
        const Refusal = _tag === Preview._tag ? InvalidCommand : InvalidQuery
        Object.assign(handlers, {
          [_tag]: checkingRelied(database, handlers[_tag] as never, Refusal)
        })
      }
      for (const [alias, name] of numberedNames)
        Object.assign(handlers, { [alias]: handlers[name as keyof typeof handlers] })
      return handlers
    })
  )
}

/**
 * Whether a caller may see the list of collections: true for nodes, and for callers that `mayCall` (the
 * node's access check) allows to use `ReadCollection`.
 *
 * @category predicates
 */
export const maySeeCollections = (
  mayCall: (service: string, caller: Principal) => boolean,
  caller: Principal
): boolean => caller.identity._tag === "Node" || mayCall(ReadCollection._tag, caller)

type ReadHandler = (
  payload: unknown,
  options: { readonly client: Rpc.ServerClient }
) => Effect.Effect<unknown, unknown>

/** Refuses a read that relies on a missing expiry (DB88). After the read, this replica is as current as its result. */
const checkingRelied =
  (
    { missingIndexes }: Database["Service"],
    handler: ReadHandler,
    Refusal: typeof InvalidCommand | typeof InvalidQuery
  ): ReadHandler =>
  (payload, options) => {
    const request = Context.getOrUndefined(options.client.annotations, CurrentRequest)
    const [relied, reading] = [request?.headers?.[reliedHeader], handler(payload, options)]
    if (relied === undefined) return reading
    return Effect.flatMapEager(reading, (reply) =>
      Effect.flatMapEager(missingIndexes?.findRefusal(relied) ?? Effect.undefined, (issue) =>
        issue ? Effect.fail(new Refusal({ path: "", issue })) : Effect.succeed(reply)
      )
    )
  }

const toGetDocumentReply = (found: Option.Option<typeof Found.Type>) =>
  Option.isSome(found) ? { found: found.value } : {}

/** Hides system collections from the reads of remote callers. Writes use `systemWriteError`. */
const hideSystemCollections = (database: Database["Service"]): Database["Service"] => {
  const { documents, getAll, getNow, poll } = database
  return {
    ...database,
    documents: {
      ...documents,
      read: (query, options) => failIfSystem(query.collection) ?? documents.read(query, options),
      get: (name, id, options) => failIfSystem(name) ?? documents.get(name, id, options),
      count: (name, filter, options) =>
        failIfSystem(name) ?? documents.count(name, filter, options),
      describe: (name, options) => failIfSystem(name) ?? documents.describe(name, options),
      builds: (options) =>
        Effect.map(documents.builds(options), (builds) =>
          builds.filter(({ collection }) => isListed(collection))
        ),
      aggregate: (query, options) =>
        failIfSystem(query.collection) ?? documents.aggregate(query, options),
      distinct: (name, ...rest) => failIfSystem(name) ?? documents.distinct(name, ...rest),
      explain: (query, options) =>
        failIfSystem(query.collection) ?? documents.explain(query, options)
    },
    // On undefined, the caller falls back to `documents.get`, which fails.
    getNow: (name, id, options, request) =>
      isSystemCollection(name) ? undefined : getNow?.(name, id, options, request),
    getAll: (name, ids, options) => failIfSystem(name) ?? getAll(name, ids, options),
    poll: (request) => failIfSystem(request.collection) ?? poll(request)
  }
}

const failIfSystem = (collection: string): Effect.Effect<never, CollectionNotFound> | undefined =>
  isSystemCollection(collection) ? Effect.fail(new CollectionNotFound({ collection })) : undefined

/**
 * The idempotency key as the caller sent it. The server may have prefixed `idempotencyKey` with the caller's
 * identity, but the database keeps the keys of different callers apart itself.
 */
const unprefixedKey = Effect.map(CurrentRequest, ({ idempotencyKey, sent }) =>
  sent === undefined ? idempotencyKey : sent.key
)

/** The handlers of the services that write. They redirect a write that another node may be able to finish. */
const makeWriteHandlers = ({
  executeAll,
  executeForRemoteCaller,
  openSession
}: Database["Service"]) => ({
  execute: Effect.fnUntraced(function* (operation: Operation) {
    const idempotencyKey = yield* unprefixedKey
    return yield* executeForRemoteCaller(operation, {
      idempotencyKey,
      timeout: yield* timeLeft
    }).pipe(
      Effect.tapErrorTag("Unavailable", redirectUnavailable),
      // Without an idempotency key, another node could not deduplicate the retry.
      Effect.tapErrorTag("Ambiguous", () =>
        idempotencyKey === undefined ? Effect.void : redirectAmbiguous
      )
    )
  }),
  openSession: () =>
    Effect.flatMap(Effect.all([unprefixedKey, timeLeft]), ([sessionId, timeout]) =>
      openSession(sessionId, timeout)
    ).pipe(
      Effect.tapErrorTag("Unavailable", redirectUnavailable),
      // A retry is safe even without a session id: at worst it leaves an unused session.
      Effect.tapErrorTag("Ambiguous", () => redirectAmbiguous)
    ),
  executeAll: Effect.fnUntraced(
    function* ({ commands }: { readonly commands: ReadonlyArray<Uint8Array> }) {
      const results = yield* executeAll(commands, yield* timeLeft)
      const outcomes = results.map(Result.merge)
      const unavailable = outcomes.find((outcome) => outcome._tag === "Unavailable")
      const mayHaveTakenEffect = outcomes.some(
        ({ _tag }) => _tag === "Written" || _tag === "Ambiguous"
      )
      // A redirect ends this handler. The client retries on another node, which deduplicates the writes.
      if (unavailable !== undefined) yield* redirectUnavailable(unavailable, mayHaveTakenEffect)
      if (outcomes.some(({ _tag }) => _tag === "Ambiguous")) yield* redirectAmbiguous
      return outcomes
    },
    Effect.tapErrorTag("Unavailable", redirectUnavailable)
  )
})
