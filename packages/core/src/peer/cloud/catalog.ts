/** The node-side handlers for the catalog, which lists the resources that owners have published. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Payload } from "@distri/rpc/service/Service"
import { hashParts } from "../bytes.ts"
import { NoSuchResource, PeerLimitReached } from "../PeerError.ts"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import { currentPeerLimits } from "../PeerLimits.ts"
import { Conflict, type Publish } from "../Protocol.ts"
import { currentPeer, Directory, orUndefined, handleDatabaseErrors } from "./Directory.ts"
import { getPeer } from "./enrolment.ts"

const resourceIdOf = (owner: PeerId, name: string) => hashParts(owner, name)

/**
 * Changes the caller's catalog. `edition` counts the catalog's changes: unless the caller sends the current
 * count, this fails with `Conflict`.
 */
export const publish = Effect.fnUntraced(function* ({
  edition: expectedEdition,
  put,
  remove
}: Payload<typeof Publish>) {
  const { commit, peers, resources } = yield* Directory
  const { resourcesMax } = yield* currentPeerLimits
  const { id: owner, name: ownerName } = yield* currentPeer
  const { document: peer, rev: peerRev } = yield* getPeer(owner)
  if (peer.edition !== expectedEdition) return yield* new Conflict()
  const putById = new Map(put.map((content) => [resourceIdOf(owner, content.name), content]))
  const touchedIds = [...putById.keys(), ...remove.map((name) => resourceIdOf(owner, name))]
  const untouchedCount = yield* resources.count({ owner, _id: { $nin: touchedIds } })
  // A call that only removes is allowed even if the catalog stays over the limit.
  if (putById.size > 0 && untouchedCount + putById.size > resourcesMax)
    return yield* new PeerLimitReached({ what: "resources", max: resourcesMax })
  yield* commit(
    peers.operations.update(owner, { inc: { edition: 1 } }, { ifRev: peerRev }),
    // `put` replaces a resource by deleting it and adding it again.
    resources.operations.deleteAll({ owner, _id: { $in: touchedIds } }),
    ...Array.from(putById, ([_id, content]) =>
      resources.operations.add({ ...content, _id, owner, ownerName })
    )
  )
  yield* deleteOrphanedRequests(owner)
}, handleDatabaseErrors)

/**
 * Deletes viewers' requests for grants on resources that have left the catalog. These deletes would not fit
 * into the batch of `publish`, so they follow it. If the node fails in between, the next `publish` runs them.
 */
const deleteOrphanedRequests = Effect.fnUntraced(function* (owner: PeerId) {
  const { requests, resources } = yield* Directory
  const ownerRequests = yield* Stream.runCollect(
    requests.stream({ filter: { owner } }, { mode: "live" })
  )
  for (const name of new Set(ownerRequests.map(({ document }) => document.name))) {
    const entry = yield* orUndefined(resources.get(resourceIdOf(owner, name)))
    if (entry === undefined) yield* requests.deleteAll({ owner, name }, { limit: 10_000 })
  }
}, handleDatabaseErrors)

export const getCatalogEntry = Effect.fnUntraced(function* (owner: PeerId, name: string) {
  const { resources } = yield* Directory
  const entry = yield* orUndefined(resources.get(resourceIdOf(owner, name)))
  return entry?.document ?? (yield* new NoSuchResource({ resource: name }))
})
