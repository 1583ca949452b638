import { CloudNode, PeerServices } from "@distri/core"
import * as Layer from "effect/Layer"
import { type Sim, SimPeer } from "../../src/index.ts"

/** A simulated node that serves peers, on a disk. */
export const peerNode = ({ address, name, others }: Sim.Node) =>
  CloudNode.layer(PeerServices, {
    name,
    listen: address,
    seeds: others,
    data: "cloud",
    log: { segmentBytes: 256 * 1024 }
  }).pipe(Layer.provide(PeerServices.layer), Layer.provide(SimPeer.layerNode))
