/**
 * The wire protocol of peers: the services that a peer calls on its cloud, and `ReadResource`, which it calls
 * on another peer. Applications use `Peer` instead.
 *
 * A service learns the calling peer's identity from the connection. Every call is safe to retry. A
 * write to a catalog or grant either detects that it was already applied, or carries the version that it
 * expects and fails with `Conflict` on any other. So a delayed duplicate cannot undo a newer write.
 *
 * A catalog lists the resources that a peer has published. `terms` is a grant as its owner signed it (see
 * `Grant.ts`). A view is one counted use of a grant. A credential is a peer's certificate.
 */
import * as Schema from "effect/Schema"
import type { CallError } from "@distri/rpc/calls/CallError"
import { DatabaseFull } from "@distri/database/protocol/DatabaseError"
import { ResumeToken } from "@distri/database/protocol/Documents"
import { Ambiguous, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Identity } from "@distri/rpc/request/Access"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Service from "@distri/rpc/service/Service"
import { Address } from "@distri/rpc/transport/Address"
import { ExpiresMs } from "./Grant.ts"
import * as Errors from "./PeerError.ts"
import { PeerId } from "@distri/rpc/transport/PeerId"
import type { TerminalState } from "./pure/Quota.ts"
import {
  CatalogEntry,
  Content,
  GrantId,
  GrantStatus,
  Note,
  PeerInfo,
  PeerName,
  RandomId,
  ResourceName,
  ResourceRequest,
  Views
} from "./Records.ts"
import { Signed } from "./Signed.ts"

/** A concurrent write came first. The caller should read again and retry. @category errors */
export class Conflict extends Schema.TaggedError<Conflict>()("Conflict", {}) {}

const databaseErrors = [Unavailable, Ambiguous, Overloaded, DatabaseFull] as const
const signatureErrors = [Errors.BadSignature, Errors.WrongKind] as const
const grantEndedErrors = [Errors.Exhausted, Errors.Revoked, Errors.Expired] as const
const contentErrors = [Errors.NoSuchResource, Errors.ContentReplaced] as const

/** The error for using a grant that has ended. */
export const grantEndedError = (state: TerminalState) =>
  new { exhausted: Errors.Exhausted, revoked: Errors.Revoked, expired: Errors.Expired }[state]()

/** What a service may fail with because it uses the cloud's database. @category errors */
export type DatabaseError = (typeof databaseErrors)[number]["Type"]

/** What any operation of a peer may fail with. @category errors */
export type CloudError = CallError | DatabaseError

const withDatabaseErrors = <const Own extends ReadonlyArray<Schema.Top>>(...errors: Own) =>
  Schema.Union([...errors, ...databaseErrors])

/**
 * `repeat: "pure"` makes the client retry a call whose outcome is unknown, a write included. A service
 * without `callers` admits nodes, and clients with a key.
 */
const baseOptions = { repeat: "pure", bodyBytesMax: 8192 } as const
const peerOnlyOptions = {
  ...baseOptions,
  callers: ({ _tag }: Identity) =>
    _tag === "Client" || "this service is for peers; enrol with an invite"
}
const longPollOptions = { ...peerOnlyOptions, waits: true, concurrency: 10_000 }

/** Returns the cloud's name, which a peer needs to sign its card (see `Grant.Card`) before it enrols. */
export class CloudName extends Service.make("distri/CloudName", {
  ...baseOptions,
  success: Schema.String,
  callers: "anyone"
}) {}

/** Redeems an invite, stores the peer's card, and returns a credential for the peer's key. */
export class Enrol extends Service.make("distri/Enrol", {
  ...baseOptions,
  payload: Schema.Struct({ invite: Schema.String, card: Signed }),
  success: Schema.String,
  error: withDatabaseErrors(
    Errors.InviteInvalid,
    Errors.InviteExpired,
    Errors.InviteUsed,
    Errors.NameInUse,
    ...signatureErrors
  ),
  callers: "anyone",
  concurrency: 5
}) {}

/**
 * Takes the caller's card, and returns a credential signed with the current cloud key. Stores the card again
 * if the cloud has lost it.
 */
export class Renew extends Service.make("distri/Renew", {
  ...peerOnlyOptions,
  payload: Signed,
  success: Schema.String,
  error: withDatabaseErrors(Errors.NameInUse, ...signatureErrors)
}) {}

/** Finds a peer by id or by name. `edition` counts the changes to its catalog. */
export class FindPeer extends Service.make("distri/FindPeer", {
  ...baseOptions,
  payload: Schema.String,
  success: Schema.Struct({ card: Signed, edition: Schema.Natural }),
  error: withDatabaseErrors(Errors.UnknownPeer)
}) {}

/** A call passes the `next` of the previous page as `after`. The last page has no `next`. */
const pageCursor = Schema.optional(Schema.String)
const pageOf = <Item extends Schema.Top>(item: Item) =>
  Schema.Struct({ items: Schema.Array(item), next: pageCursor })

export class ListPeers extends Service.make("distri/ListPeers", {
  ...baseOptions,
  payload: Schema.Struct({ after: pageCursor }),
  success: pageOf(PeerInfo),
  error: withDatabaseErrors()
}) {}

/** Lists the resources of all peers, filtered by `owner` and `name` if they are given. */
export class ListCatalog extends Service.make("distri/ListCatalog", {
  ...baseOptions,
  payload: Schema.Struct({
    owner: Schema.optional(PeerId),
    name: Schema.optional(ResourceName),
    after: pageCursor
  }),
  success: pageOf(CatalogEntry),
  error: withDatabaseErrors()
}) {}

/**
 * The maximum length of `put`, and of `remove`, in one `Publish`. It must not exceed 98: a database batch
 * holds 100 operations, and `Publish` needs one per entry of `put`, one that deletes entries, and one that
 * increments the catalog's `edition`.
 */
export const publishBatchMax = 96

/** Changes the caller's catalog, if `edition` is still the one that `FindPeer` returned. */
export class Publish extends Service.make("distri/Publish", {
  ...peerOnlyOptions,
  payload: Schema.Struct({
    edition: Schema.Natural,
    put: Schema.Array(Content).check(Schema.isMaxLength(publishBatchMax)),
    remove: Schema.Array(ResourceName).check(Schema.isMaxLength(publishBatchMax))
  }),
  error: withDatabaseErrors(Conflict, Errors.UnknownPeer, Errors.PeerLimitReached),
  bodyBytesMax: 64 * 1024
}) {}

/** Asks an owner for a grant. Returns the id of the request. */
export class RequestViews extends Service.make("distri/RequestViews", {
  ...peerOnlyOptions,
  payload: Schema.Struct({ owner: PeerId, name: ResourceName, views: Views, note: Note }),
  success: Schema.String,
  error: withDatabaseErrors(Errors.NoSuchResource, Errors.AlreadyGranted, Errors.PeerLimitReached)
}) {}

export class DenyRequest extends Service.make("distri/DenyRequest", {
  ...peerOnlyOptions,
  payload: Schema.Struct({ viewer: PeerId, name: ResourceName }),
  error: withDatabaseErrors(Errors.NoSuchRequest)
}) {}

/**
 * Finds a grant. `changes` counts the owner's changes to it, for `ChangeGrant`. `contentId` identifies the
 * currently published version of the resource, or is `null` if the resource was withdrawn.
 */
export class FindGrant extends Service.make("distri/FindGrant", {
  ...peerOnlyOptions,
  payload: Schema.Union([
    GrantId,
    Schema.Struct({ owner: PeerId, viewer: PeerId, name: ResourceName })
  ]),
  success: Schema.Struct({
    status: GrantStatus,
    terms: Signed,
    changes: Schema.Natural,
    contentId: Schema.NullOr(Schema.String)
  }),
  error: withDatabaseErrors(Errors.NoSuchGrant)
}) {}

const KeyShare = Schema.Uint8Array.check(
  Schema.makeFilter(({ length }) => length === 32 || "a share has 32 bytes")
)

/** Stores a grant. `replaces` must be the viewer's current grant for this resource, or `null` if none. */
export class CreateGrant extends Service.make("distri/CreateGrant", {
  ...peerOnlyOptions,
  payload: Schema.Struct({ terms: Signed, share: KeyShare, replaces: Schema.NullOr(GrantId) }),
  error: withDatabaseErrors(
    Conflict,
    Errors.UnknownPeer,
    Errors.Expired,
    Errors.PeerLimitReached,
    ...signatureErrors,
    ...contentErrors
  )
}) {}

/** Changes a grant, if its count `changes` still matches. `views` is the new total, used views included. */
export class ChangeGrant extends Service.make("distri/ChangeGrant", {
  ...peerOnlyOptions,
  payload: Schema.Struct({
    grant: GrantId,
    changes: Schema.Natural,
    views: Schema.optional(Views),
    expiresMs: Schema.optional(ExpiresMs),
    revoke: Schema.optional(Schema.Boolean)
  }),
  success: GrantStatus,
  error: withDatabaseErrors(Conflict, Errors.NoSuchGrant, ...grantEndedErrors)
}) {}

/**
 * Counts one view, and returns the grant's share. `nonce` is an idempotency key: for 2 minutes, a retry gets
 * the same reply (PE2).
 */
export class TakeView extends Service.make("distri/TakeView", {
  ...peerOnlyOptions,
  payload: Schema.Struct({ grant: GrantId, nonce: RandomId }),
  success: Schema.Struct({ share: KeyShare, used: Schema.Natural, remaining: Schema.Natural }),
  error: withDatabaseErrors(
    Errors.NoSuchGrant,
    Errors.GrantUnusable,
    Errors.RateLimited,
    ...grantEndedErrors,
    ...contentErrors
  )
}) {}

/** The maximum number of addresses that a peer offers to another for dialling. */
export const addressesMax = 8
export const Addresses = Schema.Array(Address).check(Schema.isMaxLength(addressesMax))

/**
 * One peer's request to connect to another. `session` identifies the attempt, and is unrelated to write
 * sessions. `addresses` are those of `from`. `relay` is the node that forwards frames if dialling fails.
 */
export const ConnectRequest = Schema.Struct({
  session: RandomId,
  from: PeerId,
  to: PeerId,
  relay: Address,
  addresses: Addresses
})
export type ConnectRequest = typeof ConnectRequest.Type

/**
 * Asks the peer `to` for a connection. `avoid` is a relay that has already failed. Returns the name of `to`,
 * and its `answer`, which is `null` if it does not respond within 5 s.
 */
export class ConnectPeer extends Service.make("distri/ConnectPeer", {
  ...longPollOptions,
  payload: Schema.Struct({
    session: RandomId,
    to: PeerId,
    addresses: Addresses,
    avoid: Schema.optional(Address)
  }),
  success: Schema.Struct({
    name: PeerName,
    answer: Schema.NullOr(Schema.Struct({ addresses: Addresses, relay: Address }))
  }),
  error: withDatabaseErrors(Errors.UnknownPeer, Errors.RateLimited)
}) {}

/** Accepts a connection request, and passes this peer's addresses to the peer that made it. */
export class AnswerPeer extends Service.make("distri/AnswerPeer", {
  ...peerOnlyOptions,
  payload: Schema.Struct({ session: RandomId, addresses: Addresses }),
  error: withDatabaseErrors()
}) {}

/** The relay's first frame to both peers, once both are connected. Any other string is a rejection reason. */
export const pairedFrame = "paired"
/** A rejection reason that the calling peer compares by its text, so the text must not change. */
export const relayLimitReason = "the caller has too many relayed connections (relaysOfPeerMax)"

/**
 * The definition of a service that long-polls a list. Without `after`, the service returns the whole list.
 * If `after` is the `token` of the previous reply, the service waits up to 20 s for changes.
 */
const longPollOf = <Item extends Schema.Top>(item: Item) => ({
  ...longPollOptions,
  success: Schema.Struct({
    changes: Schema.Array(
      Schema.Union([
        Schema.Struct({ kind: Schema.Literal("list"), items: Schema.Array(item) }),
        Schema.Struct({ kind: Schema.Literals(["entered", "changed", "left"]), item })
      ])
    ),
    token: ResumeToken
  }),
  error: withDatabaseErrors()
})
const LongPollPayload = Schema.Struct({ after: Schema.optional(ResumeToken) })
const RoleLongPollPayload = Schema.Struct({
  ...LongPollPayload.fields,
  role: Schema.Literals(["owner", "viewer"])
})

/** Long-polls the requests for a grant in which the caller has `role`. */
export class FollowRequests extends Service.make("distri/FollowRequests", {
  ...longPollOf(ResourceRequest),
  payload: RoleLongPollPayload
}) {}

/** Long-polls the grants in which the caller has `role`. */
export class FollowGrants extends Service.make("distri/FollowGrants", {
  ...longPollOf(GrantStatus),
  payload: RoleLongPollPayload
}) {}

/** Long-polls the connection requests addressed to the caller. */
export class FollowCalls extends Service.make("distri/FollowCalls", {
  ...longPollOf(ConnectRequest),
  payload: LongPollPayload
}) {}

/** The longest range that one `ReadResource` returns. */
export const chunkMaxBytes = 1024 * 1024

/** Served by an owner: returns a byte range of the encrypted resource that `terms` grants to the caller. */
export class ReadResource extends Service.make("distri/ReadResource", {
  ...peerOnlyOptions,
  payload: Schema.Struct({
    terms: Signed,
    offset: Schema.Natural,
    length: Schema.Natural.check(Schema.isLessThanOrEqualTo(chunkMaxBytes))
  }),
  success: Schema.Uint8Array,
  error: Schema.Union([Errors.NoSuchGrant, Errors.ContentDamaged]),
  concurrency: 8
}) {}
