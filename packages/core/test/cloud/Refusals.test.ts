/** The effect of refusing a name on its connections, calls and vote. */
import { assert, describe, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { Load } from "@distri/rpc/base/Load"
import {
  Allow,
  ListRefused,
  RefusableName,
  Refuse
} from "@distri/features/admin/services/AccessServices"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { Transport } from "@distri/rpc/transport/Transport"
import { simulated } from "../../../harness/simulated.ts"
import {
  ask,
  asked,
  clientAs,
  cloudKey,
  connect,
  keyOf,
  nothing
} from "../../../harness/callers.ts"
import { address, Base, Echo, Gate, HeldPure, startNode } from "../../../harness/cloud.ts"
import { makeNetwork, until } from "../../../harness/network.ts"
import { onPostgres } from "../../../harness/tags.ts"

const three = [7401, 7402, 7403]
const web = { proof: keyOf("web") }
const bytes = new Uint8Array([1])
const echo = { service: "Echo" }

/** Nodes that have the key of the cloud. */
const startWithKey = (port: number) =>
  startNode(port).pipe(Effect.provide(MemoryTransport.layerAs(cloudKey)))
const network = makeNetwork.pipe(Effect.provide(MemoryTransport.layerAs(cloudKey)))

describe("a refused client", () => {
  onPostgres(simulated)(
    "[SE4] [SE6] loses its connections, and gets a typed answer until it is allowed",
    () =>
      Effect.gen(function* () {
        yield* startWithKey(7401)
        const operator = yield* clientAs(cloudKey)
        const client = yield* clientAs(web.proof)
        const connection = yield* connect(web)
        const bystander = yield* connect({ proof: keyOf("shop") })
        assert.strictEqual(yield* ask(connection, echo), "answered")
        yield* client.call(Echo, bytes)

        yield* operator.call(Refuse, { name: "client/web" })
        yield* connection.closed
        assert.strictEqual(yield* ask(connection, echo), "RequestLost")
        assert.strictEqual(yield* asked(web, echo), "HelloRefused")
        const error = yield* Effect.flip(client.call(Echo, bytes))
        assert.deepInclude(error, { _tag: "NotAuthorized", service: "Echo" })
        assert.include(error.message, "distri allow client/web")
        assert.strictEqual(yield* ask(bystander, echo), "answered")
        assert.deepStrictEqual(yield* operator.call(ListRefused, undefined), ["client/web"])

        yield* operator.call(Allow, { name: "client/web" })
        assert.deepStrictEqual(yield* operator.call(ListRefused, undefined), [])
        assert.strictEqual(yield* asked(web, echo), "answered")
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  onPostgres(simulated)(
    "[SE4] cannot prevent its refusal by exhausting collections or by overload",
    () =>
      Effect.gen(function* () {
        const isProven = Effect.map(Transport, (transport) =>
          Transport.of({ ...transport, isProven: true })
        )
        const load = { eventLoopP99Ms: 0, heapRatio: 0 }
        yield* startNode(7401, [], { database: () => true }).pipe(
          Effect.provideServiceEffect(Transport, isProven),
          Effect.provide(MemoryTransport.layerAs(cloudKey)),
          Effect.provideService(Load, Load.of({ sample: Effect.sync(() => load), cores: 1 }))
        )
        const { documents } = yield* clientAs(web.proof)
        const error = yield* Effect.forEach(
          Array.from({ length: 1001 }),
          (_, n) => documents.execute({ _tag: "CreateCollection", collection: `c${n}` }),
          { concurrency: 100 }
        ).pipe(Effect.flip)
        assert.strictEqual(error._tag, "LimitReached")

        load.eventLoopP99Ms = 10_000
        yield* Effect.repeat(asked(web, echo), { until: (answer) => answer === "Overloaded" })
        const refuse = { service: "distri/Refuse", data: { name: "client/web" } }
        assert.strictEqual(yield* asked({ proof: cloudKey }, refuse), "answered")
        assert.strictEqual(yield* asked(web, echo), "HelloRefused")
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[SE3] only the holder of the cloud key refuses, whatever a client is called", () =>
    Effect.gen(function* () {
      yield* startWithKey(7401)
      const refuse = { service: "distri/Refuse", data: { name: "client/web" } }
      const answers = yield* Effect.forEach([keyOf("cloud"), nothing, cloudKey], (proof) =>
        asked({ proof }, refuse)
      )
      assert.deepStrictEqual(answers, ["NotAuthorized", "NotAuthorized", "answered"])
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
})

it("[SE4] refusing an invalid name fails, because it would have no effect", () => {
  const names = ["client/web", "client/a-1", "node/b", "node/[::1]:7400", `node/${"b".repeat(123)}`]
  assert.deepStrictEqual(names.filter(Schema.is(RefusableName)), names)
  const none = [
    "web",
    "client/",
    "client/Web",
    "client/web ",
    "client/cloud",
    "node/a b",
    "other/a"
  ]
  assert.deepStrictEqual(none.filter(Schema.is(RefusableName)), [])
})

describe("a refused node", () => {
  simulated.each(["leader", "follower"] as const)(
    "[SE4] loses its vote and its connections, and its calls are answered elsewhere: the %s",
    (role) =>
      Effect.gen(function* () {
        const { start, startAll } = yield* network
        const nodes = yield* startAll(three, { drainTimeout: "1 second" })
        const gate = yield* Gate
        const operator = yield* clientAs(cloudKey, three, 3)
        const { leader } = yield* until(nodes[0]!, ({ leader }) => leader !== undefined)
        const gone = nodes.find(({ port }) => (address(port) === leader) === (role === "leader"))!
        const others = nodes.filter((node) => node !== gone)
        // Of a client that knows no other node yet.
        const client = yield* clientAs(web.proof, [gone.port])
        const call = yield* Effect.forkChild(client.call(HeldPure, undefined))
        yield* Effect.repeat(Effect.yieldNow, { until: () => gate.started === 1 })

        yield* operator.call(Refuse, { name: `node/${gone.node.node}` })
        const halted = yield* Effect.exit(gone.node.halted)
        assert.include(
          String(Exit.isFailure(halted) && halted.cause),
          "the cloud refuses this node"
        )
        for (const node of others) {
          const { voters } = yield* until(node, ({ voters }) => !voters.includes(gone.node.node))
          assert.strictEqual(voters.length, 2)
        }
        // As its program does then.
        const stopped = yield* Effect.forkChild(gone.stop)
        yield* Effect.repeat(Effect.yieldNow, { until: () => gate.started === 2 })
        yield* Deferred.succeed(gate.open, undefined)
        assert.strictEqual(yield* Fiber.join(call), "done")
        const again = { proof: cloudKey, node: gone.node.node }
        for (const { port } of others)
          assert.strictEqual(yield* asked(again, echo, port), "HelloRefused")
        yield* Fiber.join(stopped)
        const ports = others.map(({ port }) => port)
        const restarted = yield* Effect.exit(start(gone.port, ports, { drainTimeout: 0 }))
        assert.include(String(Exit.isFailure(restarted) && restarted.cause), "distri allow")
        yield* operator.call(Allow, { name: `node/${gone.node.node}` })
        yield* Effect.repeat(asked(again, echo, others[0]!.port), {
          until: (answer) => answer === "answered"
        })
        const back = yield* start(gone.port, ports, { drainTimeout: 0 })
        assert.strictEqual(yield* back.node.state, "ready")
        yield* until(others[0]!, ({ voters }) => voters.includes(back.node.node))
      }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
