/** A node and its peers in this process, on real TLS and real folders. */
import { CloudNode, Peer, PeerLimits, PeerServices, Service, User } from "@distri/core"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { randomBytes } from "node:crypto"
import * as path from "node:path"
import { DistriNode, Invite, KeyFile, NodePeer } from "../../node/src/index.ts"
import { newFolder } from "../newFolder.ts"

export const newSecret = () => randomBytes(32).toString("base64")

export const cloudKeyOf = (secret: string) =>
  Effect.map(KeyFile.read(secret, "the test"), (key) => key as KeyFile.CloudKey)

/** The relay cuts a download of 16 MiB several times. */
const limits = { relayBytesPerSecond: Infinity, relayBytesMax: 5_000_000 }

class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), { trust: ["proxy"] }) {}
class Ping extends Service.make("Ping", { user: Me }) {}

/** All folders are under `root`. Reusing `root` restores the same cloud and peers. */
export const startCloud = Effect.fnUntraced(function* (given?: string, secret = newSecret()) {
  const root = given ?? (yield* newFolder)
  const data = path.join(root, "node")
  const options = {
    name: "a",
    listen: "127.0.0.1:0",
    data,
    leaveOnStop: false,
    log: { segmentBytes: 128 * 1024 }
  }
  const services = yield* CloudNode.layer(PeerServices.add(Ping), options).pipe(
    Layer.provide([PeerServices.layer, Ping.toLayer(() => Effect.void)]),
    Layer.provide(Layer.succeed(PeerLimits, { ...(yield* PeerLimits), ...limits })),
    Layer.provideMerge(DistriNode.layerKey(secret)),
    Layer.build
  )
  const seeds = [Context.get(services, CloudNode).address]
  const key = yield* cloudKeyOf(secret)
  const home = (name: string) => ({ folder: path.join(root, name), seeds })
  const invite = (name: string, validFor: Duration.Input = "1 hour") =>
    Invite.make(name, key, { nodes: seeds, validFor })
  const enrol = (name: string) =>
    Effect.flatMap(invite(name), (line) => NodePeer.enrol(line, home(name)))
  type Options = Omit<Parameters<typeof NodePeer.layer<never>>[0], "folder">
  const start = (name: string, options?: Options) =>
    Effect.map(Layer.build(NodePeer.layer({ ...home(name), ...options })), Context.get(Peer))
  const join = (name: string, options?: Options) =>
    Effect.andThen(enrol(name), start(name, options))
  return { services, data, seeds, key, home, invite, enrol, start, join }
})

export const tagOf = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.match(effect, { onFailure: ({ _tag }): string => _tag, onSuccess: () => "succeeded" })
