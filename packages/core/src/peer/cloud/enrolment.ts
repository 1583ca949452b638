/**
 * The node-side handlers that enrol peers, renew their credentials, and look up their cards.
 *
 * A peer enrols (joins) with an invite, a single-use token that carries its name. It receives a credential:
 * a certificate for its public key, `card.by`.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Payload } from "@distri/rpc/service/Service"
import { Card } from "../Grant.ts"
import {
  BadSignature,
  InviteExpired,
  InviteInvalid,
  InviteUsed,
  NameInUse,
  UnknownPeer
} from "../PeerError.ts"
import { PeerId } from "@distri/rpc/transport/PeerId"
import { CloudKeys } from "../PeerPlatform.ts"
import type { Enrol } from "../Protocol.ts"
import type { PeerInfo } from "../Records.ts"
import { type Signed, signerOf } from "../Signed.ts"
import { currentPeer, Directory, orUndefined, handleDatabaseErrors } from "./Directory.ts"

export const cloudKeys = Effect.flatMap(CloudKeys, (keys) =>
  keys === undefined
    ? Effect.die(
        new Error(
          'PeerServices needs the cloud key, also on one machine: make it with "openssl rand -base64 32 > cloud.key", and set DISTRI_KEY=cloud.key'
        )
      )
    : Effect.succeed(keys)
)

export const enrol = Effect.fnUntraced(function* ({ card, invite: token }: Payload<typeof Enrol>) {
  const { commit, invites, logTimeMs } = yield* Directory
  const { certify, readInvite } = yield* cloudKeys
  // Verify the invite first: an anonymous caller without one must cause no work in the log.
  const invite = readInvite(token)
  if (invite === undefined) return yield* new InviteInvalid()
  const peer = { id: signerOf(card), name: invite.name }
  // `prepareAddCard` runs before the invite's use is looked up, but its error is reported last. So if another
  // key has just taken the name with this invite, the caller gets `InviteUsed` instead of `NameInUse`.
  const cardResult = yield* Effect.result(prepareAddCard(peer, card))
  const redemption = yield* orUndefined(invites.get(invite.id))
  if (redemption !== undefined && redemption.document.peer !== peer.id)
    return yield* new InviteUsed()
  if (invite.expiresMs <= (yield* logTimeMs)) return yield* new InviteExpired()
  const addOperations = yield* Effect.fromResult(cardResult)
  // If this key has already used the invite, the call is a retry and only gets its credential again.
  if (redemption === undefined)
    yield* commit(invites.operations.add({ _id: invite.id, peer: peer.id }), ...addOperations)
  return certify(peer.name, card.by)
}, handleDatabaseErrors)

export const renew = Effect.fnUntraced(function* (card: Signed) {
  const { commit } = yield* Directory
  const { certify } = yield* cloudKeys
  const peer = yield* currentPeer
  const addOperations = yield* prepareAddCard(peer, card)
  if (addOperations.length > 0) yield* commit(...addOperations)
  return certify(peer.name, card.by)
}, handleDatabaseErrors)

/** Verifies a peer's card. Returns the operations that store it: none if it is already stored. */
const prepareAddCard = Effect.fnUntraced(function* ({ id, name }: PeerInfo, card: Signed) {
  const { cloud, isTrusted, peers } = yield* Directory
  const { name: nameOnCard } = yield* Card.verify(card, id, cloud)
  const stored = yield* orUndefined(peers.get(id))
  // A key cannot change its name, or a peer could evade a ban on that name.
  if (nameOnCard !== name || (stored !== undefined && stored.document.name !== name))
    return yield* new BadSignature({ kind: "card" })
  if (stored !== undefined) return []
  // Peers and client keys share one namespace (AC16).
  if (isTrusted(name) || (yield* peers.count({ name, _id: { $ne: id } })) > 0)
    return yield* new NameInUse({ peer: name })
  return [peers.operations.add({ _id: id, name, card, edition: 0 })]
})

const isPeerId = Schema.is(PeerId)

/** Reads a peer's document and revision. */
export const getPeer = Effect.fnUntraced(function* (idOrName: string) {
  const { peers } = yield* Directory
  const { found } = yield* peers.read({
    filter: isPeerId(idOrName) ? { _id: idOrName } : { name: idOrName }
  })
  return found[0] ?? (yield* new UnknownPeer({ peer: idOrName }))
})

/** Returns a peer's card and `edition`, which counts the changes to the resources that it has published. */
export const findPeer = Effect.fnUntraced(function* (idOrName: string) {
  const { card, edition } = (yield* getPeer(idOrName)).document
  return { card, edition }
}, handleDatabaseErrors)
