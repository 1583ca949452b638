/**
 * The node-side handlers for a viewer's request for a grant. An open request expires after 30 days, and a
 * denied one after 7; the stored field `until` holds that time. A denial does not block a new request.
 */
import * as Effect from "effect/Effect"
import type { Payload } from "@distri/rpc/service/Service"
import { hashParts } from "../bytes.ts"
import { AlreadyGranted, NoSuchRequest, PeerLimitReached } from "../PeerError.ts"
import { currentPeerLimits } from "../PeerLimits.ts"
import type { DenyRequest, RequestViews } from "../Protocol.ts"
import { getCatalogEntry } from "./catalog.ts"
import {
  currentPeer,
  dayMs,
  Directory,
  orUndefined,
  expiresIn,
  handleDatabaseErrors
} from "./Directory.ts"
import { findGrantBySlot, statusOf } from "./grants.ts"

/** Opens a request by the calling peer, or replaces its earlier one for the resource. Returns the id. */
export const requestViews = Effect.fnUntraced(function* (payload: Payload<typeof RequestViews>) {
  const { appliedTimeMs, commit, requests } = yield* Directory
  const { requestsMax } = yield* currentPeerLimits
  const { id: viewer, name: viewerName } = yield* currentPeer
  const { contentId, ownerName } = yield* getCatalogEntry(payload.owner, payload.name)
  // A request's id equals the `slot` (the unique key) of the grant that it asks for.
  const _id = hashParts(payload.owner, viewer, payload.name)
  const grant = yield* findGrantBySlot(_id)
  // A grant for an older version of the resource does not prevent a new request.
  if (grant?.contentId === contentId) {
    const { remaining } = statusOf(grant, yield* appliedTimeMs)
    if (remaining > 0) return yield* new AlreadyGranted({ remaining })
  }
  const otherOpenRequests = yield* requests.count({ viewer, state: "open", _id: { $ne: _id } })
  if (otherOpenRequests >= requestsMax)
    return yield* new PeerLimitReached({ what: "open requests", max: requestsMax })
  const expiresAt = yield* expiresIn(30 * dayMs)
  const openRequest = {
    ...payload,
    _id,
    ownerName,
    viewer,
    viewerName,
    state: "open",
    until: expiresAt
  } as const
  const isNew = (yield* orUndefined(requests.get(_id))) === undefined
  yield* commit(
    isNew ? requests.operations.add(openRequest) : requests.operations.replace(openRequest)
  )
  return _id
}, handleDatabaseErrors)

export const denyRequest = Effect.fnUntraced(function* ({
  name,
  viewer
}: Payload<typeof DenyRequest>) {
  const { commit, requests } = yield* Directory
  const { id: owner } = yield* currentPeer
  const stored = yield* orUndefined(requests.get(hashParts(owner, viewer, name)))
  if (stored === undefined) return yield* new NoSuchRequest({ resource: name })
  if (stored.document.state === "denied") return
  const denied = {
    ...stored.document,
    state: "denied",
    until: yield* expiresIn(7 * dayMs)
  } as const
  yield* commit(requests.operations.replace(denied, { ifRev: stored.rev }))
}, handleDatabaseErrors)
