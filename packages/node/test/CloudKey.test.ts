/** Whole nodes over TLS whose cloud keys differ: on purpose while the key is replaced, or by mistake. */
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { Load } from "@distri/rpc/base/Load"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Queue from "effect/Queue"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { long } from "../../harness/tags.ts"
import * as KeyFile from "../src/KeyFile.ts"
import * as TlsTransport from "../src/TlsTransport.ts"

const old = Buffer.alloc(32, 1).toString("base64")
const next = Buffer.alloc(32, 2).toString("base64")

const Platform = Layer.mergeAll(Load.layerNoop, SecureRandom.layerWebCrypto, Logger.layer([]))
const withKey = (key: string) =>
  Layer.unwrap(Effect.map(KeyFile.read(key, "the test"), TlsTransport.layer))

const startNode = Effect.fnUntraced(function* (
  name: string,
  key: string,
  seeds: ReadonlyArray<string>
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const options = { name, listen: "127.0.0.1:0", seeds, log: { tick: "20 millis" } } as const
  const Node = CloudNode.layer(RpcGroup.make(), { ...options, database: () => true }).pipe(
    Layer.provide(withKey(key))
  )
  const node = Context.get(yield* Layer.buildWithScope(Node, scope), CloudNode)
  return { ...node, stop: Scope.close(scope, Exit.void) }
})

/** A client with a new key, signed by the first line of `cloudKey`. */
const startClient = Effect.fnUntraced(function* (cloudKey: string, seeds: ReadonlyArray<string>) {
  const signer = (yield* KeyFile.read(cloudKey, "the test")) as KeyFile.CloudKey
  const key = yield* KeyFile.makeClient("web", signer)
  return Context.get(
    yield* Layer.build(Layer.provide(Client.layer({ seeds }), withKey(key))),
    Client
  )
})

/** Restarts three nodes one by one with the key `to`, while a client writes. */
const changeKey = Effect.fnUntraced(function* (from: string, to: string, signerOfClient: string) {
  const names = ["a", "b", "c"]
  const nodes = new Map<string, Effect.Success<ReturnType<typeof startNode>>>()
  const addresses = () => Array.from(nodes.values(), ({ address }) => address)
  // If the nodes stopped in turn, the last would wait for a successor.
  const together = yield* Scope.fork(yield* Effect.scope, "parallel")
  const start = Effect.fnUntraced(function* (name: string, key: string) {
    nodes.delete(name)
    nodes.set(name, yield* Scope.provide(startNode(name, key, addresses()), together))
  })
  const restart = Effect.fnUntraced(function* (name: string) {
    yield* Effect.repeat(
      Effect.forEach([...nodes.values()], ({ stats }) => stats),
      {
        until: (all) => all.every(({ voters }) => voters.length === names.length),
        schedule: Schedule.spaced("10 millis")
      }
    )
    yield* nodes.get(name)!.stop
    yield* start(name, to)
  })

  for (const name of names) yield* start(name, from)
  const { documents } = yield* startClient(signerOfClient, addresses())
  yield* documents.execute({ _tag: "CreateCollection", collection: "notes" })
  const restarts = yield* Effect.forkChild(Effect.forEach(names, restart))
  const add = { _tag: "UpdateDocument", collection: "notes", inc: { n: 1 }, upsert: true } as const
  let written = 0
  while (restarts.pollUnsafe() === undefined)
    // A busy machine may be slow, and that is no failure.
    yield* documents.execute({ ...add, id: String(written++) }, { timeout: "1 minute" })
  yield* Fiber.join(restarts)
  assert.strictEqual(yield* documents.count("notes"), written)
}, Effect.scoped)

long(it.live)("[SE13] no write fails in any step of replacing the cloud key", () => {
  const [added, swapped] = [`${old}\n${next}`, `${next}\n${old}`]
  // Each step has a cloud of its own, so that the steps run side by side.
  const steps = [
    changeKey(old, added, old),
    changeKey(added, swapped, old),
    changeKey(swapped, next, swapped)
  ]
  return Effect.provide(Effect.all(steps, { concurrency: "unbounded" }), Platform)
})

it.live("[SE6] a node logs that another node has another cloud key", () =>
  Effect.gen(function* () {
    const { address } = yield* startNode("a", old, [])
    const lines = yield* Queue.unbounded<string>()
    const logger = Logger.make(({ message }) => Queue.offerUnsafe(lines, String(message)))
    yield* startNode("b", next, [address]).pipe(
      Effect.provide(Logger.layer([logger])),
      Effect.forkChild
    )
    assert.include(yield* Queue.take(lines), `${address}: it has another cloud key`)
  }).pipe(Effect.scoped, Effect.provide(Platform))
)
