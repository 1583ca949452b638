/**
 * Distri in the peer benchmark. In each operation the owner grants one view (one access to its file), and the
 * viewer downloads the file. The node and the owner share a process.
 */
import {
  Address,
  CloudNode,
  defaultPeerLimits,
  Peer,
  PeerId,
  PeerLimits,
  PeerServices,
  Service
} from "@distri/core"
import { DistriNode, Invite, KeyFile, NodePeer } from "@distri/node"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { randomBytes } from "node:crypto"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { key as cloudKeyText } from "../tls/tls.ts"
import { resourceBytes } from "./peer.ts"

/** `peer.ts` puts options in this module's URL: `path` (direct or relayed) and `unlimited` (relay speed). */
const options = new URL(import.meta.url).searchParams
const expectedPath = options.get("path")

/** Asks the owner for one view. Using a grant's last view evicts the cached file, so every view downloads. */
class GrantOne extends Service.make("GrantOne", { payload: PeerId, repeat: "pure" }) {}

/** Enrols a new peer at the node on `port`, and resolves to its options for `NodePeer.layer`. */
const enrolPeer = Effect.fnUntraced(
  function* (name: string, port: number) {
    const folder = Programs.makeTempFolder(name, "disk")
    const cloudKey = (yield* KeyFile.read(cloudKeyText, "the benchmark")) as KeyFile.CloudKey
    yield* NodePeer.enrol(yield* Invite.make(name, cloudKey, { nodes: [`127.0.0.1:${port}`] }), {
      folder
    })
    return { folder, direct: expectedPath === "direct" }
  },
  (effect) => Effect.runPromise(effect)
)

export const serve = async () => {
  const limits = {
    ...defaultPeerLimits,
    ...(options.has("unlimited") && { relayBytesPerSecond: Infinity })
  }
  const nodeLayer = CloudNode.layer(PeerServices, { listen: "127.0.0.1:0" }).pipe(
    Layer.provide(PeerServices.layer),
    Layer.provide([DistriNode.layer, Layer.succeed(PeerLimits, limits)])
  )
  const node = await ManagedRuntime.make(nodeLayer).runPromise(CloudNode)
  const { port } = Address.parts(node.address)
  const ownerLayer = NodePeer.layer({
    ...(await enrolPeer("owner", port)),
    services: RpcGroup.make(GrantOne)
  }).pipe(
    Layer.provide(
      GrantOne.toLayer((viewer): Effect.Effect<void> =>
        owner.grantResource(viewer, "large", 1).pipe(Effect.asVoid, Effect.orDie)
      )
    )
  )
  const owner: Peer["Service"] = await ManagedRuntime.make(ownerLayer).runPromise(Peer)
  await Effect.runPromise(owner.publishInfo([{ name: "large", bytes: randomBytes(resourceBytes) }]))
  return port
}

export const connect: Contender["connect"] = async (port) => {
  const viewer = await ManagedRuntime.make(
    NodePeer.layer(await enrolPeer("viewer", port))
  ).runPromise(Peer)
  const { id: ownerId } = await Effect.runPromise(viewer.findPeer("owner"))
  return loopEffect(
    viewer.call(ownerId, GrantOne, viewer.id).pipe(
      Effect.andThen(viewer.accessResource(ownerId, "large")),
      Effect.filterOrFail(
        ({ path }) => path === expectedPath,
        ({ path }) => new Error(`the download was ${path}, not ${expectedPath}`)
      )
    )
  )
}
