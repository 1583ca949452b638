/**
 * The services between a peer and its cloud, and the one between two peers. Programs use `Peer`.
 *
 * The connection proves the caller, so no payload names it. Every call may be repeated. A write of a
 * catalog or a grant either finds itself done, or names the state that it is meant for and fails with
 * `Conflict` in any other. So a copy of it that arrives late cannot undo a newer one.
 */
import * as Schema from "effect/Schema"
import type { CallError } from "../client/CallError.ts"
import { DatabaseFull } from "../database/DatabaseError.ts"
import { ResumeToken } from "../database/Documents.ts"
import { Ambiguous, Unavailable } from "../log/ReplicatedLog.ts"
import type { Identity } from "../service/Access.ts"
import { Overloaded } from "../service/Refusal.ts"
import * as Service from "../service/Service.ts"
import { Address } from "../transport/Address.ts"
import { ExpiresMs } from "./Grant.ts"
import * as Errors from "./PeerError.ts"
import { PeerId } from "./PeerId.ts"
import type { Ended } from "./pure/Quota.ts"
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

/** Another write came first. The caller reads again, and repeats. @category errors */
export class Conflict extends Schema.TaggedError<Conflict>()("Conflict", {}) {}

const ofDatabase = [Unavailable, Ambiguous, Overloaded, DatabaseFull] as const
const ofSignature = [Errors.BadSignature, Errors.WrongKind] as const
const ofEnd = [Errors.Exhausted, Errors.Revoked, Errors.Expired] as const
const ofContent = [Errors.NoSuchResource, Errors.ContentReplaced] as const

/** What a grant that has ended is refused with. */
export const errorOfEnd = (state: Ended) =>
  new { exhausted: Errors.Exhausted, revoked: Errors.Revoked, expired: Errors.Expired }[state]()

/** What any of these services may fail with. @category errors */
export type DatabaseError = (typeof ofDatabase)[number]["Type"]

/** What any operation of a peer may fail with. @category errors @since 0.1.0 */
export type CloudError = CallError | DatabaseError

const failing = <const Own extends ReadonlyArray<Schema.Top>>(...own: Own) =>
  Schema.Union([...own, ...ofDatabase])

const small = { repeat: "pure", bodyBytesMax: 8192 } as const
const forPeers = {
  ...small,
  callers: ({ _tag }: Identity) =>
    _tag === "Client" ? undefined : "this service is for peers; enrol with an invite"
}
const waiting = { ...forPeers, waits: true, concurrency: 10_000 }

/** A card names its cloud, so a peer asks this before it enrols. */
export class CloudName extends Service.make("distri/CloudName", {
  ...small,
  success: Schema.String,
  callers: "anyone"
}) {}

/** Uses an invite up, stores the card, and returns the credential for its key. */
export class Enrol extends Service.make("distri/Enrol", {
  ...small,
  payload: Schema.Struct({ invite: Schema.String, card: Signed }),
  success: Schema.String,
  error: failing(
    Errors.InviteInvalid,
    Errors.InviteExpired,
    Errors.InviteUsed,
    Errors.NameInUse,
    ...ofSignature
  ),
  callers: "anyone",
  concurrency: 5
}) {}

/** Returns a credential of today's cloud key. Stores the card again if the cloud has lost it. */
export class Renew extends Service.make("distri/Renew", {
  ...forPeers,
  payload: Signed,
  success: Schema.String,
  error: failing(Errors.NameInUse, ...ofSignature)
}) {}

/** Finds a peer by id or by name. `edition` counts the changes of its catalog. */
export class FindPeer extends Service.make("distri/FindPeer", {
  ...small,
  payload: Schema.String,
  success: Schema.Struct({ card: Signed, edition: Schema.Natural }),
  error: failing(Errors.UnknownPeer)
}) {}

/** The `next` of the page before. */
const after = Schema.optional(Schema.String)
const pageOf = <Item extends Schema.Top>(item: Item) =>
  Schema.Struct({ items: Schema.Array(item), next: after })

export class ListPeers extends Service.make("distri/ListPeers", {
  ...small,
  payload: Schema.Struct({ after }),
  success: pageOf(PeerInfo),
  error: failing()
}) {}

export class ListCatalog extends Service.make("distri/ListCatalog", {
  ...small,
  payload: Schema.Struct({
    owner: Schema.optional(PeerId),
    name: Schema.optional(ResourceName),
    after
  }),
  success: pageOf(CatalogEntry),
  error: failing()
}) {}

/** Entries that one `Publish` puts, and as many that it removes. A batch has at most 100 operations. */
export const publishMax = 96

/** Changes the caller's catalog, if that is still at `edition`. */
export class Publish extends Service.make("distri/Publish", {
  ...forPeers,
  payload: Schema.Struct({
    edition: Schema.Natural,
    put: Schema.Array(Content).check(Schema.isMaxLength(publishMax)),
    remove: Schema.Array(ResourceName).check(Schema.isMaxLength(publishMax))
  }),
  error: failing(Conflict, Errors.UnknownPeer, Errors.PeerLimitReached),
  bodyBytesMax: 64 * 1024
}) {}

export class RequestViews extends Service.make("distri/RequestViews", {
  ...forPeers,
  payload: Schema.Struct({ owner: PeerId, name: ResourceName, views: Views, note: Note }),
  success: Schema.String,
  error: failing(Errors.NoSuchResource, Errors.AlreadyGranted, Errors.PeerLimitReached)
}) {}

export class DenyRequest extends Service.make("distri/DenyRequest", {
  ...forPeers,
  payload: Schema.Struct({ viewer: PeerId, name: ResourceName }),
  error: failing(Errors.NoSuchRequest)
}) {}

/** `changes` counts the owner's changes of the grant. `contentId` is what the catalog has under its name now. */
export class FindGrant extends Service.make("distri/FindGrant", {
  ...forPeers,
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
  error: failing(Errors.NoSuchGrant)
}) {}

const Share = Schema.Uint8Array.check(
  Schema.makeFilter(({ length }) => length === 32 || "a share has 32 bytes")
)

/** Stores a grant in the place of `replaces`, the viewer's last one for this resource. */
export class CreateGrant extends Service.make("distri/CreateGrant", {
  ...forPeers,
  payload: Schema.Struct({ terms: Signed, share: Share, replaces: Schema.NullOr(GrantId) }),
  error: failing(
    Conflict,
    Errors.UnknownPeer,
    Errors.Expired,
    Errors.PeerLimitReached,
    ...ofSignature,
    ...ofContent
  )
}) {}

/** Changes a grant that has had `changes` changes so far. */
export class ChangeGrant extends Service.make("distri/ChangeGrant", {
  ...forPeers,
  payload: Schema.Struct({
    grant: GrantId,
    changes: Schema.Natural,
    views: Schema.optional(Views),
    expiresMs: Schema.optional(ExpiresMs),
    revoke: Schema.optional(Schema.Boolean)
  }),
  success: GrantStatus,
  error: failing(Conflict, Errors.NoSuchGrant, ...ofEnd)
}) {}

/** Counts one view, and releases the share. For 2 minutes the same nonce gets the same answer (PE2). */
export class TakeView extends Service.make("distri/TakeView", {
  ...forPeers,
  payload: Schema.Struct({ grant: GrantId, nonce: RandomId }),
  success: Schema.Struct({ share: Share, used: Schema.Natural, remaining: Schema.Natural }),
  error: failing(
    Errors.NoSuchGrant,
    Errors.GrantUnusable,
    Errors.RateLimited,
    ...ofEnd,
    ...ofContent
  )
}) {}

export const addressesMax = 8
export const Addresses = Schema.Array(Address).check(Schema.isMaxLength(addressesMax))

/** One peer's wish to connect to another. `addresses` are the caller's, and `relay` is a node. */
export const Call = Schema.Struct({
  session: RandomId,
  from: PeerId,
  to: PeerId,
  relay: Address,
  addresses: Addresses
})
export type Call = typeof Call.Type

/** Rings the peer `to`. The answer is `null` if it has none within 5 s. `avoid`: a relay that has failed. */
export class ConnectPeer extends Service.make("distri/ConnectPeer", {
  ...waiting,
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
  error: failing(Errors.UnknownPeer, Errors.RateLimited)
}) {}

export class AnswerPeer extends Service.make("distri/AnswerPeer", {
  ...forPeers,
  payload: Schema.Struct({ session: RandomId, addresses: Addresses }),
  error: failing()
}) {}

/** The first frame of a relay to both ends, once both are there. Any other text says why it refuses. */
export const paired = "paired"
export const tooManyRelayed = "the caller has too many relayed connections (relaysOfPeerMax)"

/** Without `after` the answer is the whole list. With it, the answer waits up to 20 s for changes. */
const following = <Item extends Schema.Top>(item: Item) => ({
  ...waiting,
  success: Schema.Struct({
    changes: Schema.Array(
      Schema.Union([
        Schema.Struct({ kind: Schema.Literal("list"), items: Schema.Array(item) }),
        Schema.Struct({ kind: Schema.Literals(["entered", "changed", "left"]), item })
      ])
    ),
    token: ResumeToken
  }),
  error: failing()
})
const Position = Schema.Struct({ after: Schema.optional(ResumeToken) })
const OfRole = Schema.Struct({ ...Position.fields, role: Schema.Literals(["owner", "viewer"]) })

export class FollowRequests extends Service.make("distri/FollowRequests", {
  ...following(ResourceRequest),
  payload: OfRole
}) {}

export class FollowGrants extends Service.make("distri/FollowGrants", {
  ...following(GrantStatus),
  payload: OfRole
}) {}

export class FollowCalls extends Service.make("distri/FollowCalls", {
  ...following(Call),
  payload: Position
}) {}

export const pieceMaxBytes = 1024 * 1024

/** Served by a peer: a piece of the sealed file of a grant that it has signed for the caller. */
export class ReadResource extends Service.make("distri/ReadResource", {
  ...forPeers,
  payload: Schema.Struct({
    terms: Signed,
    offset: Schema.Natural,
    length: Schema.Natural.check(Schema.isLessThanOrEqualTo(pieceMaxBytes))
  }),
  success: Schema.Uint8Array,
  error: Schema.Union([Errors.NoSuchGrant, Errors.ContentDamaged]),
  concurrency: 8
}) {}
