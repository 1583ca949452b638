/**
 * Peers in the simulator: the production `Peer` and `PeerServices`, but without TLS, and without the invites
 * by which real peers obtain their certificates.
 *
 * ```ts
 * node: ({ address, others }) =>
 *   CloudNode.layer(PeerServices, { listen: address, seeds: others }).pipe(
 *     Layer.provide(PeerServices.layer),
 *     Layer.provide(SimPeer.layerNode)
 *   ),
 * client: ({ name, nodes }) => Effect.provide(program, SimPeer.layer({ name, seeds: nodes })),
 * hardware: Sim.disks
 * ```
 *
 * Instead of a certificate, the first frame in each direction carries the sender's identity (`Proof`). Every
 * process of the run therefore needs `layerNode`, `layer` or `layerKeys`. A peer's keys are derived from its
 * name.
 */
import { Client } from "@distri/core/Client"
import * as Options from "@distri/rpc/base/Options"
import type { Disk } from "@distri/log/storage/Disk"
import { cardOf } from "@distri/core/peer/Grant"
import type { PeerOptions } from "@distri/core/peer/Operations"
import { Peer, type PeerStartError } from "@distri/core/Peer"
import {
  CloudKeys,
  type Cryptography,
  PeerKeys,
  PeerTransport
} from "@distri/core/peer/PeerPlatform"
import { signerOf } from "@distri/core/peer/Signed"
import type { Proof } from "@distri/rpc/transport/Proof"
import {
  type Connection,
  ConnectionLost,
  DialFailed,
  Transport
} from "@distri/rpc/transport/Transport"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import * as Context from "effect/Context"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { hash } from "node:crypto"
import type { Services } from "../program/Program.ts"
import * as SimCryptography from "./cryptography.ts"

type TransportAndCryptography = Transport | Exclude<Cryptography, SecureRandom>

const deriveSecret = (text: string) => Redacted.make(new Uint8Array(hash("sha256", text, "buffer")))

/**
 * Provides the transport, keys and cryptography of a CloudNode. All nodes share one fixed secret key.
 *
 * @category layers
 */
export const layerNode: Layer.Layer<TransportAndCryptography, never, Transport | SecureRandom> =
  Layer.mergeAll(
    Layer.effect(
      Transport,
      Effect.map(Transport, (unauthenticated) =>
        withProofExchange(unauthenticated, { _tag: "Node" })
      )
    ),
    Layer.succeed(CloudKeys, {
      sealing: [deriveSecret("cloud")],
      // Stubs: the simulator has no invites and no certificates.
      readInvite: () => undefined,
      certify: () => ""
    }),
    SimCryptography.layer
  )

/**
 * Provides the transport, keys and cryptography of the peer `name`, for `Client.layer` and `Peer.layer`.
 *
 * @category layers
 */
export const layerKeys = (
  name: string,
  cloud = "distri"
): Layer.Layer<
  TransportAndCryptography | PeerKeys | PeerTransport,
  never,
  Transport | SecureRandom
> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const keys = {
        name,
        cloud,
        signing: deriveSecret(`${name} signs`),
        exchange: deriveSecret(name),
        // There is no certificate to renew.
        renewed: () => Effect.void
      }
      const proof: Proof = { _tag: "Client", id: signerOf(yield* cardOf(keys)), name }
      const transport = withProofExchange(yield* Transport, proof)
      return Context.make(Transport, transport).pipe(
        Context.add(PeerKeys, keys),
        Context.add(PeerTransport, {
          ...transport,
          addressesOf: (listener) => [listener],
          tunnel: (connection, side) => exchangeProofs(connection, proof, side)
        })
      )
    })
  ).pipe(Layer.provideMerge(SimCryptography.layer))

/**
 * Provides the peer `name` and its `Client`. Building the layer again on the same machine restarts that peer.
 *
 * @category layers
 */
export const layer = <Rpcs extends Rpc.Any = never>(
  options: Pick<PeerOptions, "direct"> & {
    readonly name: string
    readonly seeds: ReadonlyArray<string>
    readonly cluster?: string
    readonly services?: RpcGroup.RpcGroup<Rpcs>
  }
): Layer.Layer<
  Peer | Client,
  PeerStartError,
  Rpc.ToHandler<Rpcs> | MiddlewareOf<Rpcs> | Services | Disk
> =>
  Layer.suspend(() => {
    checkOptions(options)
    const { cluster, direct, name, seeds, services } = options
    return Peer.layer({ direct, services, folder: name, listen: "127.0.0.1:0" }).pipe(
      Layer.provideMerge(Client.layer({ seeds, ...(cluster !== undefined && { cluster }) })),
      Layer.provide(layerKeys(name, cluster))
    )
  })

const checkOptions = Options.checker<Parameters<typeof layer>[0]>("SimPeer.layer", {
  name: true,
  seeds: true,
  cluster: true,
  direct: true,
  services: true
})

const withProofExchange = ({ dial, listen }: Transport["Service"], proof: Proof) =>
  Transport.of({
    isProven: true,
    dial: (address) =>
      Effect.flatMap(dial(address), (unauthenticated) =>
        Effect.mapError(
          exchangeProofs(unauthenticated, proof, "caller"),
          ({ detail }) => new DialFailed({ address, reason: detail })
        )
      ),
    listen: (listenAddress) =>
      Effect.map(listen(listenAddress), ({ address, run }) => ({
        address,
        run: (handler) =>
          run((unauthenticated) =>
            Effect.flatMap(exchangeProofs(unauthenticated, proof, "callee"), handler)
          )
      }))
  })

/**
 * Sends `localProof`, and returns the connection with the proof of its other end.
 *
 * `connection.receive` can return several frames, and this function keeps only the first. None is lost,
 * because the sides take turns: the caller sends first, here and in the protocol that follows.
 */
const exchangeProofs = (connection: Connection, localProof: Proof, side: "caller" | "callee") => {
  const send = connection.send(new TextEncoder().encode(JSON.stringify(localProof)))
  const receive = Effect.map(connection.receive, ([frame]): Connection => ({
    ...connection,
    proof: JSON.parse(new TextDecoder().decode(frame))
  }))
  return (side === "caller" ? Effect.andThen(send, receive) : Effect.tap(receive, send)).pipe(
    Effect.timeout("5 seconds"),
    Effect.mapError(
      ({ message }) =>
        new ConnectionLost({ remote: connection.remote, reason: "Broken", detail: message })
    )
  )
}
