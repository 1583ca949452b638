/**
 * A client that other peers can reach: it publishes resources (named byte arrays), lets other peers view
 * them a limited number of times, and offers services of its own.
 *
 * ```
 *   owner                       cloud                        viewer
 *   publishInfo     --------->  catalog      ------------->  fetchCatalog
 *   inboxQueue      <---------  requests     <-------------  requestResource
 *   grantResource   --------->  grants, count of views <-->  accessResource
 *         `---------- the encrypted file, directly or relayed -------^
 * ```
 *
 * **Gotchas**: the view limit is enforced only for unmodified clients. A modified client can keep the
 * bytes after its first view.
 */
import * as Context from "effect/Context"
import { Aead } from "effect/crypto/Aead"
import { Kdf } from "effect/crypto/Kdf"
import { KeyAgreement } from "effect/crypto/KeyAgreement"
import { SecureRandom } from "effect/crypto/SecureRandom"
import { Signature } from "effect/crypto/Signature"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Semaphore from "effect/Semaphore"
import type * as Stream from "effect/Stream"
import type { StreamBroken } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import * as Options from "@distri/rpc/base/Options"
import type { Load } from "@distri/rpc/base/Load"
import type { ResumeToken } from "@distri/database/protocol/Documents"
import { Disk, type DiskFailed } from "@distri/log/storage/Disk"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { InvalidAddress } from "@distri/rpc/transport/Address"
import type { ListenFailed, Transport } from "@distri/rpc/transport/Transport"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import { Client } from "./Client.ts"
import { offeredIssue } from "./cloud/options/validation.ts"
import * as Connections from "./peer/device/connections.ts"
import * as Lists from "./peer/device/lists.ts"
import * as Owner from "./peer/device/owner.ts"
import * as OwnFiles from "./peer/device/ownFiles.ts"
import * as Rendezvous from "./peer/device/rendezvous.ts"
import * as Server from "./peer/device/server.ts"
import * as Viewer from "./peer/device/viewer.ts"
import { Card, cardOf } from "./peer/Grant.ts"
import { checkFilter } from "./peer/peerOptions.ts"
import type * as Operations from "./peer/Operations.ts"
import { BadSignature } from "./peer/PeerError.ts"
import { type Cryptography, PeerKeys, type PeerTransport } from "./peer/PeerPlatform.ts"
import * as Protocol from "./peer/Protocol.ts"
import {
  type CatalogEntry,
  type GrantId,
  type GrantStatus,
  type ListChange,
  parseResourceName,
  type PeerInfo,
  type ResourceRequest
} from "./peer/Records.ts"
import { type Signed, signerOf } from "./peer/Signed.ts"
import { CloudCalls } from "./peer/device/CloudCalls.ts"

type List<A> = Effect.Effect<ReadonlyArray<A>, Protocol.CloudError>
/** Emits the whole list, and then every change. While the cloud is unreachable, the stream waits. */
type Changes<A> = Stream.Stream<ListChange<A>, Protocol.CloudError>

/** @category errors */
export type PeerStartError =
  | Protocol.CloudError
  | Service.Error<typeof Protocol.Renew>
  | DiskFailed
  | InvalidAddress
  | ListenFailed

/** @category services */
export class Peer extends Context.Service<
  Peer,
  {
    /** The hash of this peer's public signing key. */
    readonly id: PeerId
    readonly name: string

    /** Finds a peer by name or id. A lookup by id is verified by signature; one by name trusts the cloud. */
    readonly findPeer: (nameOrId: string) => Effect.Effect<PeerInfo, Operations.FindPeerError>
    /** All peers that have enrolled (joined with an invite), online or not. */
    readonly fetchPeers: Stream.Stream<PeerInfo, Protocol.CloudError>

    /**
     * Replaces this peer's catalog with `resources`: encrypts the new ones, and withdraws those not
     * listed. Every client can see the names and sizes. After a failure, retry the same call to complete
     * the work.
     */
    readonly publishInfo: (
      resources: ReadonlyArray<Operations.ResourceSource>,
      options?: Operations.PublishOptions
    ) => Effect.Effect<Operations.Published, Operations.PublishError>

    /** What peers have published, in no particular order. */
    readonly fetchCatalog: (
      filter?: Operations.CatalogFilter
    ) => Stream.Stream<CatalogEntry, Protocol.CloudError>

    /** Asks the owner for views, replacing any earlier request for the resource. Returns the request's id. */
    readonly requestResource: (
      owner: PeerId,
      name: string,
      views: number,
      note?: string
    ) => Effect.Effect<string, Operations.RequestError>

    /**
     * Grants 1 to 1,000,000 views, with or without a request, and replaces any earlier grant to this
     * viewer for the resource. `views: 0` denies the request instead, and returns undefined.
     */
    readonly grantResource: <Views extends number>(
      viewer: PeerId,
      name: string,
      views: Views,
      options?: Operations.GrantOptions
    ) => Effect.Effect<0 extends Views ? GrantId | undefined : GrantId, Operations.GrantError>

    /** Changes a grant that this peer made. An ended grant cannot be reactivated: make a new one. */
    readonly updatePermissions: (
      grant: GrantId,
      change: Operations.GrantChange
    ) => Effect.Effect<GrantStatus, Operations.UpdateError>

    /**
     * Uses one view, and returns the resource's bytes. The owner has to be online for the first view
     * only. A retry within 2 minutes of a failed call does not use a second view.
     */
    readonly accessResource: (
      owner: PeerId,
      name: string,
      options?: Operations.AccessOptions
    ) => Effect.Effect<Operations.Viewed, Operations.AccessError>

    /** The requests for views that this peer made: the open ones, and those denied in the last 7 days. */
    readonly pendingApproval: List<ResourceRequest>
    readonly pendingApprovalChanges: Changes<ResourceRequest>
    /** The open requests to this peer. */
    readonly inboxQueue: List<ResourceRequest>
    readonly inboxQueueChanges: Changes<ResourceRequest>
    /** The grants to this peer, including those that ended in the last 30 days. */
    readonly availableResources: List<GrantStatus>
    readonly availableResourcesChanges: Changes<GrantStatus>
    /**
     * The grants made by this peer, for any kind of resource, including those that ended in the last 30
     * days.
     */
    readonly sharedImages: List<GrantStatus>
    readonly sharedImagesChanges: Changes<GrantStatus>

    /**
     * Calls a service that the other peer offers. If the connection breaks, a service declared with
     * `repeat: "read"` or `"pure"` is called again, and any other fails with `UnknownOutcome`.
     */
    readonly call: <S extends Service.Any>(
      peer: PeerId,
      service: S,
      payload: Service.Payload<S>,
      options?: Pick<CallOptions, "timeout">
    ) => Effect.Effect<Service.Success<S>, Service.Error<S> | Operations.ConnectError>
    /** Like `Client.stream`, for a service that the other peer offers. */
    readonly stream: <S extends Service.AnyStreaming, P extends Service.CallerPayload<S>>(
      peer: PeerId,
      service: S,
      payload: P,
      options?: Pick<CallOptions, "timeout">
    ) => Stream.Stream<
      Service.Item<S>,
      Service.StreamError<S, P> | StreamBroken | Operations.ConnectError,
      Service.StreamServices<P>
    >
    /** Like `Client.upload`, for a service that the other peer offers. */
    readonly upload: <S extends Service.Any, P extends Service.CallerPayload<S>>(
      peer: PeerId,
      service: S,
      payload: P,
      options?: Pick<CallOptions, "timeout">
    ) => Effect.Effect<
      Service.Success<S>,
      Service.StreamError<S, P> | StreamBroken | Operations.ConnectError,
      Service.StreamServices<P>
    >
  }
  // The key includes a hint, because Effect prints only the key when a service is missing.
>()("@distri/core/peer/Peer, which NodePeer.layer({ folder }) provides") {
  /**
   * The peer that runs the current service handler. Unlike `yield* Peer`, it adds no requirement to the
   * type, since handlers are built before the peer.
   */
  static readonly self = Effect.suspend(() => Peer) as Effect.Effect<Peer["Service"]>

  /**
   * The platform-independent layer. Programs use `NodePeer.layer`, and simulations use `SimPeer.layer`.
   *
   * `services` are the services that other peers may call. Each needs a handler, which can read its
   * caller from `PeerIdentity`. Handlers on a peer have no `Database`.
   */
  static readonly layer = <Rpcs extends Rpc.Any = never>(
    options: Operations.PeerOptions & { readonly services?: RpcGroup.RpcGroup<Rpcs> | undefined }
  ): Layer.Layer<
    Peer,
    PeerStartError,
    | Rpc.ToHandler<Rpcs>
    | Service.MiddlewareOf<Rpcs>
    | Client
    | Cryptography
    | Disk
    | Load
    | PeerKeys
    | PeerTransport
    | Transport
  > =>
    Tracing.detach(
      Layer.effect(Peer, make(options, (options.services ?? RpcGroup.make()) as never))
    )
}

/** For the layers that take a peer's options among their own. @internal */
export const optionTable: Options.Table<Parameters<typeof Peer.layer>[0]> = {
  folder: true,
  listen: true,
  advertise: true,
  direct: Options.boolean,
  services: true
}
const checkOptions = Options.checker("Peer.layer", optionTable)

const make = Effect.fnUntraced(function* (
  options: Operations.PeerOptions,
  services: RpcGroup.RpcGroup<never>
) {
  checkOptions(options)
  // Catches an untyped caller that passes something other than a group, such as a single service.
  if (services.requests === undefined)
    return yield* Effect.die(
      new TypeError("a peer offers a group of services: services: RpcGroup.make(Greet)")
    )
  refuseWhatNeedsANode(services.requests.values())
  const builtIn = RpcGroup.make(Protocol.ReadResource).requests
  Options.throwIfIssue(offeredIssue(services.requests, builtIn, "peer"))
  return yield* Effect.provideServiceEffect(start(options, services), CloudCalls, Client)
})

const start = Effect.fnUntraced(function* (
  options: Operations.PeerOptions,
  services: RpcGroup.RpcGroup<never>
) {
  const { folder } = options
  const keys = yield* PeerKeys
  const { call } = yield* CloudCalls
  const disk = yield* Disk
  yield* disk.makeDirectory(folder)
  yield* disk.lock(folder)
  const card = yield* cardOf(keys)
  yield* keepCredentialFresh(card)
  const id = signerOf(card)
  const ownerContext = { id, files: yield* OwnFiles.open(`${folder}/own`) }

  const rendezvous = yield* Rendezvous.make(options)
  const connections = yield* Connections.make(rendezvous)
  const accessResource = yield* Viewer.make(id, folder, connections)
  const publishLock = yield* Semaphore.make(1)

  const provideDeps = Effect.provideContext(
    Context.pick(
      CloudCalls,
      PeerKeys,
      Aead,
      Kdf,
      KeyAgreement,
      SecureRandom,
      Signature
    )(yield* Effect.context<CloudCalls | Cryptography | PeerKeys>())
  )
  const callMethods = Connections.makeCallMethods({
    ...connections,
    get: (peerId) => provideDeps(connections.get(peerId))
  })
  const peer: Peer["Service"] = Peer.of({
    id,
    name: keys.name,
    ...directoryOf({ call }),
    ...makeListOperations(call),
    findPeer: (nameOrId) => provideDeps(findPeer(String(nameOrId).trim())),
    publishInfo: (...args) =>
      provideDeps(publishLock.withPermit(Owner.publish(ownerContext, ...args))),
    requestResource: (owner, rawName, views, note) =>
      Effect.flatMap(parseResourceName(rawName), (name) =>
        call(Protocol.RequestViews, {
          owner,
          name,
          views,
          note: (note ?? "").replaceAll(/\s+/g, " ").trim()
        })
      ),
    // For `views: 0` the result is undefined, despite the cast. The public type says so.
    grantResource: (...args) =>
      provideDeps(Effect.map(Owner.grant(ownerContext, ...args), (grant) => grant as GrantId)),
    updatePermissions: (...args) => provideDeps(Owner.updateGrant(...args)),
    accessResource: (...args) => provideDeps(accessResource(...args)),
    ...(callMethods as Pick<Peer["Service"], "call" | "stream" | "upload">)
  })
  yield* Effect.provideService(Server.start(services, ownerContext, rendezvous), Peer, peer)
  return peer
})

/** Every peer is an end user's own device, so none may vouch for another user (FN11). */
const refuseWhatNeedsANode = (services: Iterable<Service.Any>) => {
  for (const service of services) {
    const { kind, limit, user } = Service.optionsOf(service)
    if (kind !== undefined)
      throw new TypeError(
        `${service._tag} is a ${kind}, and a peer has no database; let nodes offer it`
      )
    if (limit !== undefined)
      throw new TypeError(
        `${service._tag} has a limit, which only nodes count; remove that option, and use Effect's RateLimiter in the handler`
      )
    if (user !== undefined)
      throw new TypeError(
        `${service._tag} needs a user, but no peer may vouch for one; remove the option user, and read the caller from PeerIdentity`
      )
  }
}

/**
 * The peers and the catalog of a cloud, which any client may read.
 *
 * @category constructors
 */
export const directoryOf = ({
  call
}: Pick<Client["Service"], "call">): Pick<Peer["Service"], "fetchCatalog" | "fetchPeers"> => ({
  fetchPeers: Lists.streamPages((after) => call(Protocol.ListPeers, { after })),
  fetchCatalog: (filter = {}) =>
    Lists.streamPages((after) => {
      checkFilter(filter)
      const { name, owner } = filter
      return call(Protocol.ListCatalog, { owner, name: name?.normalize(), after })
    })
})

const makeListOperations = (call: Client["Service"]["call"]) => {
  type Role = "owner" | "viewer"
  const requests = (role: Role) => (after?: ResumeToken) =>
    call(Protocol.FollowRequests, { role, after })
  const grants = (role: Role) => (after?: ResumeToken) =>
    call(Protocol.FollowGrants, { role, after })
  return {
    pendingApproval: Lists.readAll(requests("viewer")),
    pendingApprovalChanges: Lists.streamChanges(requests("viewer")),
    inboxQueue: Lists.readAll(requests("owner")),
    inboxQueueChanges: Lists.streamChanges(requests("owner")),
    availableResources: Lists.readAll(grants("viewer")),
    availableResourcesChanges: Lists.streamChanges(grants("viewer")),
    sharedImages: Lists.readAll(grants("owner")),
    sharedImagesChanges: Lists.streamChanges(grants("owner"))
  }
}

/**
 * Renews this peer's credential (its certificate) now and every 5 minutes, because the key with which the
 * cloud signs credentials may be rotated.
 */
const keepCredentialFresh = Effect.fnUntraced(function* (card: Signed) {
  const { call } = yield* CloudCalls
  const keys = yield* PeerKeys
  const renew = Effect.flatMap(call(Protocol.Renew, card), keys.renewed)
  yield* renew
  yield* renew.pipe(Effect.ignore, Effect.delay("5 minutes"), Effect.forever, Effect.forkScoped)
})

const findPeer = Effect.fnUntraced(function* (nameOrId: string) {
  const { call } = yield* CloudCalls
  const { cloud } = yield* PeerKeys
  // Names have up to 32 characters, in lower case. Ids are longer.
  const normalized = nameOrId.length > 32 ? nameOrId : nameOrId.toLowerCase()
  const { card } = yield* call(Protocol.FindPeer, normalized)
  // A peer's id is the hash of the key that signed its card.
  const id = signerOf(card)
  const { name } = yield* Card.verify(card, id, cloud)
  const isRequestedPeer = id === normalized || name === normalized
  return isRequestedPeer ? { id, name } : yield* new BadSignature({ kind: "card" })
})
