/** A test harness: a simulated cloud, and one program that runs all of its peers. */
import { assert } from "@effect/vitest"
import {
  Client,
  type Connection,
  defaultPeerLimits,
  Peer,
  PeerLimits,
  type Service
} from "@distri/core"
import type { Disk } from "@distri/log/storage/Disk"
import { PeerTransport } from "@distri/core/peer/PeerPlatform"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Scope from "effect/Scope"
import { Sim, SimPeer } from "../../src/index.ts"
import { peerNode } from "./node.ts"

export class Nodes extends Context.Service<Nodes, ReadonlyArray<string>>()("test/Nodes") {}

export const story = (
  body: () => Generator<
    Effect.Effect<unknown, unknown, Nodes | Sim.Services | Disk | Scope.Scope>,
    void,
    never
  >,
  {
    limits,
    ...options
  }: Partial<Sim.Options<never, never, Disk>> & { readonly limits?: Partial<PeerLimits> } = {}
) => {
  const Limits = Layer.succeed(PeerLimits, { ...defaultPeerLimits, ...limits })
  let hasEnded = false
  return Sim.run<never, never, Disk>({
    seed: 1,
    nodes: 1,
    clients: 1,
    duration: "10 minutes",
    livenessPhase: 0,
    hardware: Sim.disksThatSyncWithin(2),
    network: { delayMinMs: 1, delayMaxMs: 5, lossRatio: 0 },
    node: (node) => Layer.provide(peerNode(node), Limits),
    client: ({ nodes }) =>
      Effect.gen(body).pipe(
        Effect.map(() => (hasEnded = true)),
        Effect.provideService(Nodes, nodes),
        Effect.provide(Limits)
      ),
    check: [Sim.noStalls, Sim.noErrors],
    ...options
  }).pipe(
    Effect.map(({ violations }) => {
      assert.strictEqual(violations.map(({ detail }) => detail).join("\n"), "")
      assert.isTrue(hasEnded)
    })
  )
}

type Platform = Layer.Success<ReturnType<typeof SimPeer.layerKeys>> | Client | Disk

/**
 * Starts a peer. `cloud` calls the cloud as that peer, and `as` runs an effect with its keys. `swap` replaces
 * the peer's dependencies: its network, its disk, or the cloud's replies.
 */
export const join = Effect.fnUntraced(function* <Rpcs extends Rpc.Any = never>(
  name: string,
  {
    swap = Layer.empty,
    ...options
  }: {
    readonly direct?: boolean
    readonly advertise?: ReadonlyArray<string>
    readonly listen?: string
    readonly services?: RpcGroup.RpcGroup<Rpcs>
    readonly swap?: Layer.Layer<never, never, Platform>
  } = {}
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const services = yield* Peer.layer({ folder: name, listen: "127.0.0.1:0", ...options }).pipe(
    Layer.provide(swap),
    Layer.provideMerge(Client.layer({ seeds: yield* Nodes })),
    Layer.provideMerge(SimPeer.layerKeys(name)),
    Layer.buildWithScope(scope)
  )
  return {
    ...Context.get(services, Peer),
    cloud: Context.get(services, Client).call,
    as: Effect.provideContext(services),
    stop: Scope.close(scope, Exit.void)
  }
})

/** A `swap`: the answers of the cloud to `service` pass through `change`. */
export const answering = <S extends Service.Any>(
  service: S,
  change: (
    answer: Effect.Effect<Service.Success<S>, unknown>,
    payload: Service.Payload<S>
  ) => Effect.Effect<Service.Success<S>, unknown>
) =>
  Layer.effect(
    Client,
    Effect.map(Client, (client) => ({
      ...client,
      call: (called: Service.Any, payload: unknown, options): any => {
        const answer = client.call(called, payload, options)
        return called === service ? change(answer, payload) : answer
      }
    }))
  )

export const photo = (name = "cat.jpg", length = 100) => ({
  name,
  bytes: new Uint8Array(Buffer.alloc(length, `${name} ${length}.`))
})

/** Setup: Ana publishes cat.jpg and grants Ben the given number of views. */
export const granted = Effect.fnUntraced(function* (
  views: number,
  options: { readonly [peer: string]: Parameters<typeof join<never>>[1] } = {},
  cat = photo()
) {
  const [ana, ben] = [yield* join("ana", options["ana"]), yield* join("ben", options["ben"])]
  yield* ana.publishInfo([cat])
  const grant = (yield* ana.grantResource(ben.id, cat.name, views))!
  const used = Effect.map(ben.availableResources, ([status]) => status!.used)
  return { ana, ben, grant, used, view: ben.accessResource(ana.id, cat.name) }
})

export const fails = <A, E extends { readonly _tag: string }, R>(
  tag: E["_tag"],
  effect: Effect.Effect<A, E, R>
) =>
  Effect.match(effect, {
    onSuccess: () => assert.fail(`it succeeded, and did not fail with ${tag}`),
    onFailure: (error) => (error._tag === tag ? error : assert.fail(`not ${tag}, but ${error}`))
  })

/** A `swap`: each connection to another peer passes through `tap`, in the scope that closes it. */
export const wiretap = (
  tap: (connection: Connection) => Effect.Effect<Connection, never, Scope.Scope>
) =>
  Layer.effect(
    PeerTransport,
    Effect.map(PeerTransport, ({ addressesOf, dial, listen, tunnel }) => ({
      addressesOf,
      dial: (address) => Effect.flatMap(dial(address), tap),
      tunnel: (carrier, side) => Effect.flatMap(tunnel(carrier, side), tap),
      listen: (wanted) =>
        Effect.map(listen(wanted), ({ address, run }) => ({
          address,
          run: (handler) =>
            run((connection) => Effect.scoped(Effect.flatMap(tap(connection), handler)))
        }))
    }))
  )
