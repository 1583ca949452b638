/**
 * The node-side services for peers: a directory of peers and resources, the counting of views (accesses to a
 * resource), and signalling. `PeerServices.layer` also runs a relay for peers that cannot dial each other.
 *
 * ```ts
 * CloudNode.layer(PeerServices, await DistriNode.settings()).pipe(
 *   Layer.provide(PeerServices.layer),
 *   Layer.provide(DistriNode.layer)
 * )
 * ```
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import * as NodePart from "@distri/features/node/NodePart"
import { answerPeer, connectPeer } from "./signalling.ts"
import { publish } from "./catalog.ts"
import { currentPeer, Directory, monotonicMs } from "./Directory.ts"
import { changeGrant, createGrant, findGrant, takeView } from "./grants.ts"
import {
  followConnectRequests,
  followGrants,
  followRequests,
  listCatalog,
  listPeers
} from "./lists.ts"
import { enrol, findPeer, renew } from "./enrolment.ts"
import * as Relay from "./relay.ts"
import { denyRequest, requestViews } from "./requests.ts"
import { Vault } from "./Vault.ts"
import { RateLimited } from "../PeerError.ts"
import { currentPeerLimits } from "../PeerLimits.ts"
import type { Cryptography } from "../PeerPlatform.ts"
import * as Protocol from "../Protocol.ts"

const Services = RpcGroup.make(
  Protocol.CloudName,
  Protocol.Enrol,
  Protocol.Renew,
  Protocol.FindPeer,
  Protocol.ListPeers,
  Protocol.ListCatalog,
  Protocol.Publish,
  Protocol.RequestViews,
  Protocol.DenyRequest,
  Protocol.FindGrant,
  Protocol.CreateGrant,
  Protocol.ChangeGrant,
  Protocol.TakeView,
  Protocol.ConnectPeer,
  Protocol.AnswerPeer,
  Protocol.FollowRequests,
  Protocol.FollowGrants,
  Protocol.FollowCalls
)

const Handlers = Services.toLayer(
  Effect.gen(function* () {
    const { cloud: cloudName } = yield* Directory
    const { connectsPerMinute, viewsPerMinute } = yield* currentPeerLimits
    const checkConnectRate = makeRateLimiter("connections", connectsPerMinute)
    const checkViewRate = makeRateLimiter("views", viewsPerMinute)
    const limitPolls = makeLongPollLimiter()
    return Services.of({
      "distri/CloudName": () => Effect.succeed(cloudName),
      "distri/Enrol": enrol,
      "distri/Renew": renew,
      "distri/FindPeer": findPeer,
      "distri/ListPeers": listPeers,
      "distri/ListCatalog": listCatalog,
      "distri/Publish": publish,
      "distri/RequestViews": requestViews,
      "distri/DenyRequest": denyRequest,
      "distri/FindGrant": findGrant,
      "distri/CreateGrant": createGrant,
      "distri/ChangeGrant": changeGrant,
      "distri/TakeView": (view) => Effect.andThen(checkViewRate, takeView(view)),
      "distri/ConnectPeer": (request) => Effect.andThen(checkConnectRate, connectPeer(request)),
      "distri/AnswerPeer": answerPeer,
      "distri/FollowRequests": (poll) => limitPolls(followRequests(poll)),
      "distri/FollowGrants": (poll) => limitPolls(followGrants(poll)),
      // Here, a call is another peer's request to connect.
      "distri/FollowCalls": (poll) => limitPolls(followConnectRequests(poll))
    })
  })
)

/** @category protocols */
export class PeerServices extends Services {
  /** The handlers of these services. The node needs the cloud's secret key (`DISTRI_KEY`). */
  static readonly layer: Layer.Layer<
    Rpc.ToHandler<RpcGroup.Rpcs<typeof Services>>,
    never,
    Cryptography
  > = Layer.unwrap(
    // The handlers need the node's database, so they exist only inside the node, whatever the type says.
    Effect.map(Effect.context<Cryptography>(), (context) =>
      NodePart.layer("peers", {
        handlers: Layer.merge(Handlers, Relay.layer).pipe(
          Layer.provide(Vault.layer),
          Layer.provide(Directory.layer),
          Layer.provide(Layer.succeedContext(context))
        )
      })
    )
  ) as never
}

/** Limits the calls of each peer on this node to `perMinute`, in fixed windows. */
const makeRateLimiter = (what: RateLimited["what"], perMinute: number) => {
  let window = { endMs: -Infinity, counts: new Map<PeerId, number>() }
  return Effect.gen(function* () {
    const { id } = yield* currentPeer
    const nowMs = yield* monotonicMs
    if (nowMs >= window.endMs) window = { endMs: nowMs + 60_000, counts: new Map() }
    const count = window.counts.get(id) ?? 0
    if (count >= perMinute)
      return yield* new RateLimited({ what, retryAfterMs: window.endMs - nowMs })
    window.counts.set(id, count + 1)
  })
}

/** The maximum number of long polls that one peer may have open on this node. */
const longPollsMax = 64

/**
 * Limits the long polls of each peer. Peers learn of connection requests by long polling, so one peer that
 * used up the service's `concurrency` on this node would make the others unreachable.
 */
const makeLongPollLimiter = () => {
  const counts = new Map<PeerId, number>()
  return <A, E, R>(poll: Effect.Effect<A, E, R>) =>
    Effect.flatMap(currentPeer, ({ id }) => {
      const addToCount = (delta: number) =>
        Effect.sync(() => {
          const count = (counts.get(id) ?? 0) + delta
          if (count === 0) counts.delete(id)
          else counts.set(id, count)
          return count
        })
      return Effect.acquireUseRelease(
        addToCount(1),
        (count): Effect.Effect<A, E | Overloaded, R> =>
          count > longPollsMax
            ? Effect.fail(new Overloaded({ reason: "connection", retryAfterMs: 1000 }))
            : poll,
        () => addToCount(-1)
      )
    })
}
