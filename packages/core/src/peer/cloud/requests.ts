/** The node-side handlers for view requests, which are stored until the owner grants or denies them. */
import * as Effect from "effect/Effect"
import type { Payload } from "../../rpc/Service.ts"
import { keyOf } from "../internal/bytes.ts"
import { AlreadyGranted, NoSuchRequest, PeerLimitReached } from "../PeerError.ts"
import { PeerLimits } from "../PeerLimits.ts"
import type { DenyRequest, RequestViews } from "../Protocol.ts"
import { entryOf } from "./catalog.ts"
import { caller, dayMs, Directory, find, expiresIn, transaction } from "./Directory.ts"
import { grantIn, statusOf } from "./grants.ts"

export const request = Effect.fnUntraced(function* (wanted: Payload<typeof RequestViews>) {
  const { appliedMs, commit, requests } = yield* Directory
  const { requestsMax } = yield* PeerLimits
  const { id: viewer, name: viewerName } = yield* caller
  const { contentId, ownerName } = yield* entryOf(wanted.owner, wanted.name)
  const _id = keyOf(wanted.owner, viewer, wanted.name)
  const grant = yield* grantIn(_id)
  if (grant?.contentId === contentId) {
    const { remaining } = statusOf(grant, yield* appliedMs)
    if (remaining > 0) return yield* new AlreadyGranted({ remaining })
  }
  if ((yield* requests.count({ viewer, state: "open", _id: { $ne: _id } })) >= requestsMax)
    return yield* new PeerLimitReached({ what: "open requests", max: requestsMax })
  const until = yield* expiresIn(30 * dayMs)
  const open = { ...wanted, _id, ownerName, viewer, viewerName, state: "open", until } as const
  const isNew = (yield* find(requests.get(_id))) === undefined
  yield* commit(isNew ? requests.operations.add(open) : requests.operations.replace(open))
  return _id
}, transaction)

export const deny = Effect.fnUntraced(function* ({ name, viewer }: Payload<typeof DenyRequest>) {
  const { commit, requests } = yield* Directory
  const found = yield* find(requests.get(keyOf((yield* caller).id, viewer, name)))
  if (found === undefined) return yield* new NoSuchRequest({ resource: name })
  if (found.document.state === "denied") return
  const denied = { ...found.document, state: "denied", until: yield* expiresIn(7 * dayMs) } as const
  yield* commit(requests.operations.replace(denied, { ifRev: found.rev }))
}, transaction)
