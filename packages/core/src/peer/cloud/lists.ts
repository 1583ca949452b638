/**
 * The node-side handlers that list and watch the peer directory. Any client may list the peers and the
 * catalog of published resources. The `follow` handlers are long polls for resource requests, grants and
 * connection requests, and return only those that the calling peer is a party to (PE7).
 */
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import type * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import type { Page, ResumeToken } from "@distri/database/protocol/Documents"
import { waitMaxMs } from "@distri/database/protocol/WatchPoll"
import type { Payload } from "@distri/rpc/service/Service"
import type * as Protocol from "../Protocol.ts"
import type { ListChange } from "../Records.ts"
import { currentPeer, collections, Directory, handleDatabaseErrors } from "./Directory.ts"
import { statusOf } from "./grants.ts"

const pageSize = 500

export const listPeers = Effect.fnUntraced(function* ({
  after = ""
}: Payload<typeof Protocol.ListPeers>) {
  const page = yield* (yield* Directory).peers.read(
    { filter: { _id: { $gt: after } } },
    { limit: pageSize }
  )
  return toPageReply(page, ({ _id, name }) => ({ id: _id, name }))
}, handleDatabaseErrors)

export const listCatalog = Effect.fnUntraced(function* (
  query: Payload<typeof Protocol.ListCatalog>
) {
  const { after = "", name, owner } = query
  const filter = { _id: { $gt: after }, ...(owner && { owner }), ...(name && { name }) }
  const page = yield* (yield* Directory).resources.read({ filter }, { limit: pageSize })
  return toPageReply(page, (entry) => Struct.omit(entry, ["_id"]))
}, handleDatabaseErrors)

const toPageReply = <D extends { readonly _id: string }, A>(
  { found, next: cursor }: Page<D>,
  toItem: (document: D) => A
) => ({
  items: found.map(({ document }) => toItem(document)),
  // The next page starts after the last id. The database's cursor only shows that there is one.
  next: cursor && found.at(-1)?.document._id
})

type FollowPayload = Payload<typeof Protocol.FollowGrants>

export const followRequests = Effect.fnUntraced(function* ({ after, role }: FollowPayload) {
  const { id } = yield* currentPeer
  const filter = role === "owner" ? { owner: id, state: "open" } : { viewer: id }
  return yield* pollChanges(collections.requests, filter, after, (request) => ({
    id: request._id,
    ...Struct.omit(request, ["_id", "until"])
  }))
}, handleDatabaseErrors)

export const followGrants = Effect.fnUntraced(function* ({ after, role }: FollowPayload) {
  return yield* pollChanges(
    collections.grants,
    { [role]: (yield* currentPeer).id },
    after,
    statusOf
  )
}, handleDatabaseErrors)

export const followConnectRequests = Effect.fnUntraced(function* ({
  after
}: Payload<typeof Protocol.FollowCalls>) {
  const unanswered = { to: (yield* currentPeer).id, answer: null }
  return yield* pollChanges(collections.connectRequests, unanswered, after, (request) =>
    Struct.omit(request, ["_id", "answer", "until"])
  )
}, handleDatabaseErrors)

/**
 * One long poll: returns the changes since `after`, or the whole list if that token is missing or
 * unusable.
 */
const pollChanges = Effect.fnUntraced(function* <S extends Collection.DocumentSchema, A>(
  { collection, document }: Collection.Collection<string, S>,
  filter: Fields,
  after: ResumeToken | undefined,
  toItem: (document: S["Type"], logTimeMs: number) => A
) {
  const { documents, poll } = yield* Database
  const { appliedTimeMs } = yield* Directory
  const decode = Schema.decodeUnknownSync(document)
  const decodeItem = (fields: Fields | undefined) =>
    Effect.map(appliedTimeMs, (ms) => toItem(decode(fields), ms))
  // A partitioned node must not report "no changes". This linearizable read fails there, and
  // `handleDatabaseErrors` then redirects the peer to another node.
  yield* documents.count(collection)

  const reply =
    after &&
    (yield* poll({ collection, filter, after, waitMs: waitMaxMs }).pipe(
      Effect.catchTag(
        ["ResumeExpired", "ResumeInvalid", "CollectionDropped"],
        () => Effect.undefined
      )
    ))
  const changes: Array<ListChange<A>> = []
  if (reply) {
    for (const event of reply.events)
      changes.push({ kind: event.kind, item: yield* decodeItem(event.after ?? event.before) })
    return { changes, token: reply.token }
  }

  // A watch from "start" emits every match as `initial`, and then `ready` with the token to continue from.
  const watch = documents.watch({ collection, filter, from: "start" })
  const events = yield* Stream.runCollect(Stream.takeUntil(watch, ({ kind }) => kind === "ready"))
  const initial = events.filter((event) => event.kind === "initial")
  changes.push({
    kind: "list",
    items: yield* Effect.forEach(initial, (event) => decodeItem(event.document))
  })
  return { changes, token: events.find((event) => event.kind === "ready")!.token }
})
