/** A gateway to which a node's layer is provided. */
import {
  Client,
  CloudNode,
  Database,
  MemoryTransport,
  PeerIdentity,
  Service,
  Transport
} from "@distri/core"
import { assert } from "@effect/vitest"
import { Context, Deferred, Effect, Exit, Fiber, Layer, Schema, Scope } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { RpcGroup } from "effect/rpc"
import { Gateway } from "../src/index.ts"
import { Notes, test } from "./support.ts"

class Who extends Service.make("Who", { success: Schema.String }) {}
class Private extends Service.make("Private", { callers: "nodes" }) {}
class Internal extends Service.make("Internal", { access: "internal" }) {}

const listen = "127.0.0.1:0"
const address = "127.0.0.1:7400"
const node = CloudNode.layer(RpcGroup.make(Who), { listen: address, database: "nodes" }).pipe(
  Layer.provide(Who.toLayer(() => Effect.map(PeerIdentity, ({ _tag }) => _tag)))
)
const who = (context: Context.Context<Gateway>) =>
  Effect.promise(() =>
    fetch(`${Context.get(context, Gateway).url}/call/Who`, {
      method: "POST",
      headers: { connection: "close" }
    }).then((response) => response.json())
  )

test("[GW40] needs no client, opens no socket, and stops before its node", function* () {
  const [arrived, gate] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
  const authenticate = () =>
    Deferred.succeed(arrived, undefined).pipe(
      Effect.andThen(Deferred.await(gate)),
      Effect.andThen(Client.use(({ call }) => call(Who, undefined))),
      Effect.map((id) => ({ id }))
    )
  const { listen: listenOnNetwork } = yield* Transport
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Gateway.layer({ listen, services: [Who], authenticate }).pipe(
    Layer.provideMerge(node),
    Layer.provide(
      Layer.succeed(Transport, {
        isProven: true,
        listen: listenOnNetwork,
        dial: () => Effect.die("a socket")
      })
    ),
    Layer.buildWithScope(scope)
  )
  const request = yield* Effect.forkChild(who(context))
  yield* Deferred.await(arrived)
  const stopping = yield* Effect.forkChild(Scope.close(scope, Exit.void))
  yield* Effect.sleep("10 millis")
  yield* Deferred.succeed(gate, undefined)
  assert.strictEqual(yield* Fiber.join(request), "Cloud")
  yield* Fiber.join(stopping)
})

test("[GW41] keeps a client that the program provides, with its identity", function* () {
  const client = Client.layer({ seeds: [address] }).pipe(
    Layer.provide(MemoryTransport.layerAs({ _tag: "Client", id: "id" as never, name: "gateway" }))
  )
  const layer = Layer.provide(Gateway.layer({ listen, services: [Who] }), [client, node])
  assert.strictEqual(yield* who(yield* Layer.build(layer)), "Client")
})

test("[GW41] refuses at the start what only a node may use", function* () {
  const context = yield* Layer.build(node)
  for (const [options, words] of [
    [{ services: [Who, Private] }, "cannot call Private"],
    [{ services: [Internal] }, "cannot call Internal"],
    [{ collections: [Notes] }, "cannot serve the collection notes"]
  ] as const) {
    const build = Effect.asVoid(Layer.build(Gateway.layer({ listen, ...options })))
    assert.include(String(yield* Effect.exit(Effect.provide(build, context))), words)
  }
  // @ts-expect-error Neither a client nor a node is provided.
  const alone: Effect.Effect<unknown, unknown, Layer.Services<typeof node> | Scope.Scope> =
    Layer.build(Gateway.layer({ listen }))
  assert.include(String(yield* Effect.exit(alone)), "provide a node's layer")
})

test("[FA9] a route is charged to its visitor's address, under its pattern", function* () {
  const labels = Effect.sync(() => {
    for (const endMs = performance.now() + 1; performance.now() < endMs;);
    return HttpServerResponse.text("done")
  })
  const routes = HttpRouter.add("GET", "/labels/:count", Effect.delay(labels, 1))
  const context = yield* Layer.build(Layer.provideMerge(Gateway.layer({ listen, routes }), node))
  const { url } = Context.get(context, Gateway)
  const reply = yield* Effect.promise(() =>
    fetch(`${url}/labels/7`, { headers: { connection: "close" } })
  )
  assert.strictEqual(yield* Effect.promise(() => reply.text()), "done")
  const { services } = Context.get(context, Database).host!.timeshare.usage()
  const row = services.find(({ service }) => service === "the route GET /labels/:count")
  assert.strictEqual(row?.party, "address 127.0.0.1")
})
