/**
 * Stores grants, and counts their views. The rules are in `pure/Quota.ts`.
 *
 * Every write of a grant carries `ifRev`, which the database checks in the order of the log. So two nodes
 * that both read "one view left" cannot both give it (PE1).
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Struct from "effect/Struct"
import type { Found } from "../../database/Documents.ts"
import type { Payload } from "../../rpc/Service.ts"
import { Terms } from "../Grant.ts"
import { keyOf } from "../internal/bytes.ts"
import {
  BadSignature,
  ContentReplaced,
  Expired,
  GrantUnusable,
  NoSuchGrant,
  PeerLimitReached
} from "../PeerError.ts"
import { PeerLimits } from "../PeerLimits.ts"
import {
  type ChangeGrant,
  Conflict,
  type CreateGrant,
  errorOfEnd,
  type FindGrant,
  type TakeView
} from "../Protocol.ts"
import * as Quota from "../pure/Quota.ts"
import type { GrantId, GrantStatus } from "../Records.ts"
import { entryOf } from "./catalog.ts"
import {
  caller,
  dayMs,
  Directory,
  find,
  expiresIn,
  type Operation,
  type Stored,
  transaction
} from "./Directory.ts"
import { memberOf } from "./members.ts"
import { Vault } from "./Vault.ts"

type Grant = Stored<"grants">

/** How long an ended grant stays in the lists. */
const keptMs = 30 * dayMs
/** How long a retry with the same nonce gets the original reply. */
const answerKeptMs = 2 * 60_000

export const createGrant = Effect.fnUntraced(function* (wanted: Payload<typeof CreateGrant>) {
  const { cloud, commit, grants, nowMs, requests, shares } = yield* Directory
  const { grantsMax } = yield* PeerLimits
  const { _id: owner, name: ownerName } = (yield* memberOf((yield* caller).id)).document
  const terms = yield* Terms.verify(wanted.terms, owner, cloud)
  const { contentId, expiresMs, id: _id, name, viewer, views } = terms
  if (terms.owner !== owner) return yield* new BadSignature({ kind: "grant" })
  const slot = keyOf(owner, viewer, name)
  const before = (yield* grantIn(slot))?._id ?? null
  const same = yield* find(grants.get(_id))
  if (same?.document.slot === slot) return
  if (same !== undefined || before !== wanted.replaces) return yield* new Conflict()
  yield* checkContent(terms)
  if (expiresMs !== null && expiresMs <= (yield* nowMs)) return yield* new Expired()
  if (before === null && (yield* grants.count({ owner, slot: { $ne: slot } })) >= grantsMax)
    return yield* new PeerLimitReached({ what: "grants", max: grantsMax })

  const parties = { owner, ownerName, viewer, viewerName: (yield* memberOf(viewer)).document.name }
  const quota = { limit: views, used: 0, isRevoked: false, expiresMs }
  const grant = { _id, slot, ...parties, name, contentId, terms: wanted.terms, quota, changes: 0 }
  const share = yield* (yield* Vault).seal(_id, wanted.share)
  const wasActive = before !== null && Option.isSome(yield* shares.get(before))
  yield* commit(
    ...(before === null ? [] : [grants.operations.delete(before)]),
    ...(wasActive ? [shares.operations.delete(before)] : []),
    grants.operations.add({ ...grant, until: timeOf(expiresMs, keptMs) }),
    shares.operations.add({ _id, share, until: timeOf(expiresMs) }),
    requests.operations.deleteAll({ _id: slot })
  )
}, transaction)

export const changeGrant = Effect.fnUntraced(function* (change: Payload<typeof ChangeGrant>) {
  const { appliedMs } = yield* Directory
  const found = yield* grantOf("owner", change.grant)
  const { changes, quota: before } = found.document
  const quota = Quota.change(before, change, yield* appliedMs)
  if (typeof quota === "string") return yield* errorOfEnd(quota)
  if (quota !== before) {
    if (changes !== change.changes) return yield* new Conflict()
    yield* save(found, { quota, changes: changes + 1 })
  }
  return statusOf({ ...found.document, quota }, yield* appliedMs)
}, transaction)

export const takeView = Effect.fnUntraced(function* ({ grant, nonce }: Payload<typeof TakeView>) {
  const { appliedMs, shares, views } = yield* Directory
  const _id = keyOf((yield* caller).id, grant, nonce)
  // The order of these reads matters. If the share is gone, the grant, read later, shows why. If a retry
  // with this nonce has meanwhile used the last view on another node, the final read finds its reply.
  const share = (yield* find(shares.get(grant)))?.document.share
  const found = yield* grantOf("viewer", grant)
  const answered = yield* find(views.get(_id))
  if (answered !== undefined) return yield* answerTo(found.document, answered.document)

  const quota = Quota.view(found.document.quota, yield* appliedMs)
  if (typeof quota === "string") return yield* errorOfEnd(quota)
  if (share === undefined) return yield* new NoSuchGrant()
  yield* checkContent(found.document)
  const { limit, used } = quota
  const view = { _id, share, used, remaining: limit - used, until: yield* expiresIn(answerKeptMs) }
  const answer = yield* answerTo(found.document, view)
  yield* save(found, { quota }, views.operations.add(view))
  return answer
}, transaction)

export const findGrant = Effect.fnUntraced(function* (which: Payload<typeof FindGrant>) {
  const { appliedMs, grants, resources } = yield* Directory
  const { id } = yield* caller
  const grant =
    typeof which === "string"
      ? (yield* find(grants.get(which)))?.document
      : yield* grantIn(keyOf(which.owner, which.viewer, which.name))
  if (grant?.owner !== id && grant?.viewer !== id) return yield* new NoSuchGrant()
  const entry = yield* find(resources.get(keyOf(grant.owner, grant.name)))
  return {
    status: statusOf(grant, yield* appliedMs),
    terms: grant.terms,
    changes: grant.changes,
    contentId: entry?.document.contentId ?? null
  }
}, transaction)

export const grantIn = (slot: string) =>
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
    expires: timeOf(expiresMs)
  }
}

/** The grant, if the caller has this role in it (PE4). */
const grantOf = Effect.fnUntraced(function* (role: "owner" | "viewer", id: GrantId) {
  const found = yield* find((yield* Directory).grants.get(id))
  return found?.document[role] === (yield* caller).id ? found : yield* new NoSuchGrant()
})

/** Commits a new quota. The share expires with the grant, and is deleted when the grant ends (PE6). */
const save = Effect.fnUntraced(function* (
  { document: { _id }, rev }: Found<Grant>,
  fields: Pick<Grant, "quota"> & Partial<Pick<Grant, "changes">>,
  ...more: ReadonlyArray<Operation>
) {
  const { appliedMs, commit, grants, shares } = yield* Directory
  const { expiresMs } = fields.quota
  const isActive = Quota.stateOf(fields.quota, yield* appliedMs) === "active"
  const until = isActive ? timeOf(expiresMs, keptMs) : yield* expiresIn(keptMs)
  yield* commit(
    grants.operations.update(_id, { set: { ...fields, until: dateOf(until) } }, { ifRev: rev }),
    // Both fail if the share has expired since it was read.
    isActive
      ? shares.operations.update(_id, { set: { until: dateOf(timeOf(expiresMs)) } })
      : shares.operations.delete(_id),
    ...more
  )
})

const answerTo = Effect.fnUntraced(function* ({ _id, ownerName }: Grant, view: Stored<"views">) {
  const share = yield* (yield* Vault).unseal(_id, view.share)
  if (Option.isNone(share)) return yield* new GrantUnusable({ owner: ownerName })
  return { share: share.value, used: view.used, remaining: view.remaining }
})

const checkContent = ({ contentId, name, owner }: Pick<Grant, "contentId" | "name" | "owner">) =>
  Effect.filterOrFail(
    entryOf(owner, name),
    (entry) => entry.contentId === contentId,
    () => new ContentReplaced({ resource: name })
  )

const timeOf = (ms: number | null, laterMs = 0) =>
  ms === null ? null : DateTime.makeUnsafe(ms + laterMs)
const dateOf = (time: DateTime.Utc | null) => time && DateTime.toDateUtc(time)
