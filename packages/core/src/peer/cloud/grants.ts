/**
 * Stores grants, and counts their views (accesses to the resource). The rules are in `../pure/Quota.ts`.
 *
 * Every update of a grant carries `ifRev`, the expected revision, which the database checks in the order of
 * the log. So two nodes that both read "one view left" cannot both allow that view (PE1).
 * `handleDatabaseErrors` reruns the handler whose commit was refused.
 *
 * Field names are a stored format. `slot` is the hash of owner, viewer and resource name, and has a unique
 * index. `until` is when the database deletes a document; `changes` counts the owner's changes to a grant.
 *
 * `appliedTimeMs` is the log time of the last applied entry, and `logTimeMs` is that of a new entry.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Struct from "effect/Struct"
import type { Found } from "@distri/database/protocol/Documents"
import type { Payload } from "@distri/rpc/service/Service"
import { Terms } from "../Grant.ts"
import { hashParts } from "../bytes.ts"
import {
  BadSignature,
  ContentReplaced,
  Expired,
  GrantUnusable,
  NoSuchGrant,
  PeerLimitReached
} from "../PeerError.ts"
import { currentPeerLimits } from "../PeerLimits.ts"
import {
  type ChangeGrant,
  Conflict,
  type CreateGrant,
  grantEndedError,
  type FindGrant,
  type TakeView
} from "../Protocol.ts"
import * as Quota from "../pure/Quota.ts"
import type { GrantId, GrantStatus } from "../Records.ts"
import { getCatalogEntry } from "./catalog.ts"
import {
  currentPeer,
  dayMs,
  Directory,
  orUndefined,
  expiresIn,
  type Operation,
  type Stored,
  handleDatabaseErrors
} from "./Directory.ts"
import { getPeer } from "./enrolment.ts"
import { Vault } from "./Vault.ts"

type Grant = Stored<"grants">

/** How long an ended grant stays visible to its owner and viewer. */
const endedGrantTtlMs = 30 * dayMs
/** How long a retry of `TakeView` with the same nonce gets the original reply. */
const replyTtlMs = 2 * 60_000

export const createGrant = Effect.fnUntraced(function* (payload: Payload<typeof CreateGrant>) {
  const { cloud, commit, grants, logTimeMs, requests, shares } = yield* Directory
  const { grantsMax } = yield* currentPeerLimits
  const { _id: owner, name: ownerName } = (yield* getPeer((yield* currentPeer).id)).document
  const terms = yield* Terms.verify(payload.terms, owner, cloud)
  const { contentId, expiresMs, id: _id, name, viewer, views: limit } = terms
  if (terms.owner !== owner) return yield* new BadSignature({ kind: "grant" })
  const slot = hashParts(owner, viewer, name)
  const previousId = (yield* findGrantBySlot(slot))?._id ?? null
  const grantWithSameId = yield* orUndefined(grants.get(_id))
  // This call is a retry, and the grant is already stored.
  if (grantWithSameId?.document.slot === slot) return
  if (grantWithSameId !== undefined || previousId !== payload.replaces) return yield* new Conflict()
  yield* checkContentUnchanged(terms)
  if (expiresMs !== null && expiresMs <= (yield* logTimeMs)) return yield* new Expired()
  // The count skips this slot, because a retry of this call may have stored the grant in the meantime.
  if (previousId === null && (yield* grants.count({ owner, slot: { $ne: slot } })) >= grantsMax)
    return yield* new PeerLimitReached({ what: "grants", max: grantsMax })

  const parties = { owner, ownerName, viewer, viewerName: (yield* getPeer(viewer)).document.name }
  const quota = { limit, used: 0, isRevoked: false, expiresMs }
  const grant = {
    _id,
    slot,
    ...parties,
    name,
    contentId,
    terms: payload.terms,
    quota,
    changes: 0
  }
  const share = yield* (yield* Vault).seal(_id, payload.share)
  // If the previous grant has ended, its share is already deleted.
  const previousHasShare = previousId !== null && Option.isSome(yield* shares.get(previousId))
  yield* commit(
    ...(previousId === null ? [] : [grants.operations.delete(previousId)]),
    ...(previousHasShare ? [shares.operations.delete(previousId)] : []),
    grants.operations.add({ ...grant, until: toDateTime(expiresMs, endedGrantTtlMs) }),
    shares.operations.add({ _id, share, until: toDateTime(expiresMs) }),
    // The grant answers the viewer's request for it, if there is one.
    requests.operations.deleteAll({ _id: slot })
  )
}, handleDatabaseErrors)

export const changeGrant = Effect.fnUntraced(function* (change: Payload<typeof ChangeGrant>) {
  const { appliedTimeMs } = yield* Directory
  const stored = yield* getGrantAs("owner", change.grant)
  const { changes: changeCount, quota: oldQuota } = stored.document
  const quota = yield* failIfEnded(Quota.change(oldQuota, change, yield* appliedTimeMs))
  if (quota !== oldQuota) {
    // `change.changes` is the count that the owner last read, so a difference means a change in between.
    if (changeCount !== change.changes) return yield* new Conflict()
    yield* commitQuota(stored, { quota, changes: changeCount + 1 })
  }
  return statusOf({ ...stored.document, quota }, yield* appliedTimeMs)
}, handleDatabaseErrors)

/** Counts one view against the grant's quota, and returns the share. */
export const takeView = Effect.fnUntraced(function* (payload: Payload<typeof TakeView>) {
  const { grant: grantId, nonce } = payload
  const { appliedTimeMs, shares, views } = yield* Directory
  const viewId = hashParts((yield* currentPeer).id, grantId, nonce)
  // These reads share no snapshot, so their order matters. The grant is read after the share, so if the
  // share is gone, the grant shows why. The stored view is read last, so it is found even if a retry with
  // this nonce has meanwhile used the last view on another node.
  const share = (yield* orUndefined(shares.get(grantId)))?.document.share
  const stored = yield* getGrantAs("viewer", grantId)
  const storedView = yield* orUndefined(views.get(viewId))
  if (storedView !== undefined) return yield* makeViewReply(stored.document, storedView.document)

  const quota = yield* failIfEnded(Quota.consumeView(stored.document.quota, yield* appliedTimeMs))
  if (share === undefined) return yield* new NoSuchGrant()
  yield* checkContentUnchanged(stored.document)
  const { limit, used } = quota
  const until = yield* expiresIn(replyTtlMs)
  const view = { _id: viewId, share, used, remaining: limit - used, until }
  const reply = yield* makeViewReply(stored.document, view)
  yield* commitQuota(stored, { quota }, views.operations.add(view))
  return reply
}, handleDatabaseErrors)

export const findGrant = Effect.fnUntraced(function* (selector: Payload<typeof FindGrant>) {
  const { appliedTimeMs, grants, resources } = yield* Directory
  const { id } = yield* currentPeer
  const grant =
    typeof selector === "string"
      ? (yield* orUndefined(grants.get(selector)))?.document
      : yield* findGrantBySlot(hashParts(selector.owner, selector.viewer, selector.name))
  if (grant?.owner !== id && grant?.viewer !== id) return yield* new NoSuchGrant()
  const currentResource = yield* orUndefined(resources.get(hashParts(grant.owner, grant.name)))
  return {
    status: statusOf(grant, yield* appliedTimeMs),
    terms: grant.terms,
    changes: grant.changes,
    contentId: currentResource?.document.contentId ?? null
  }
}, handleDatabaseErrors)

export const findGrantBySlot = (slot: string) =>
  Directory.use(({ grants }) =>
    Effect.map(grants.read({ filter: { slot } }), ({ found }) => found[0]?.document)
  )

export const statusOf = (grant: Grant, nowMs: number): GrantStatus => {
  const { expiresMs, limit, used } = grant.quota
  const state = Quota.stateOf(grant.quota, nowMs)
  return {
    id: grant._id,
    ...Struct.pick(grant, ["owner", "ownerName", "viewer", "viewerName", "name"]),
    limit,
    used,
    remaining: state === "active" ? limit - used : 0,
    state,
    expires: toDateTime(expiresMs)
  }
}

/** The grant, if the caller has this role in it (PE4). */
const getGrantAs = Effect.fnUntraced(function* (role: "owner" | "viewer", id: GrantId) {
  const stored = yield* orUndefined((yield* Directory).grants.get(id))
  return stored?.document[role] === (yield* currentPeer).id ? stored : yield* new NoSuchGrant()
})

const failIfEnded = (
  result: Quota.Quota | Quota.TerminalState
): Effect.Effect<Quota.Quota, ReturnType<typeof grantEndedError>> =>
  typeof result === "string" ? Effect.fail(grantEndedError(result)) : Effect.succeed(result)

/** Commits a new quota. The share expires with the grant, and is deleted when the grant ends (PE6). */
const commitQuota = Effect.fnUntraced(function* (
  { document: { _id }, rev }: Found<Grant>,
  fields: Pick<Grant, "quota"> & Partial<Pick<Grant, "changes">>,
  ...otherOperations: ReadonlyArray<Operation>
) {
  const { appliedTimeMs, commit, grants, shares } = yield* Directory
  const { expiresMs } = fields.quota
  const isActive = Quota.stateOf(fields.quota, yield* appliedTimeMs) === "active"
  const deleteAt = isActive
    ? toDateTime(expiresMs, endedGrantTtlMs)
    : yield* expiresIn(endedGrantTtlMs)
  yield* commit(
    grants.operations.update(_id, { set: { ...fields, until: toDate(deleteAt) } }, { ifRev: rev }),
    // If the share has expired in the meantime, either operation fails the commit, and the handler reruns.
    isActive
      ? shares.operations.update(_id, { set: { until: toDate(toDateTime(expiresMs)) } })
      : shares.operations.delete(_id),
    ...otherOperations
  )
})

const makeViewReply = Effect.fnUntraced(function* (
  { _id, ownerName }: Grant,
  view: Stored<"views">
) {
  const share = yield* (yield* Vault).unseal(_id, view.share)
  if (Option.isNone(share)) return yield* new GrantUnusable({ owner: ownerName })
  return { share: share.value, used: view.used, remaining: view.remaining }
})

const checkContentUnchanged = ({
  contentId,
  name,
  owner
}: Pick<Grant, "contentId" | "name" | "owner">) =>
  Effect.filterOrFail(
    getCatalogEntry(owner, name),
    (entry) => entry.contentId === contentId,
    () => new ContentReplaced({ resource: name })
  )

/** `null` means never, and stays `null`. */
const toDateTime = (ms: number | null, offsetMs = 0) =>
  ms === null ? null : DateTime.makeUnsafe(ms + offsetMs)
/** `update` takes a field in its encoded form, whereas `add` encodes the document itself. */
const toDate = (time: DateTime.Utc | null) => time && DateTime.toDateUtc(time)
