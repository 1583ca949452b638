/** One user or address takes all it can get, on the way from a gateway to a handler. The others do not notice. */
import { Client, CloudNode, type CloudNodeOptions, CurrentRequest, Service } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Schema, type Scope, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Gateway, type GatewayOptions } from "../src/index.ts"
import * as Auth from "../src/auth.ts"
import { Login } from "../src/websocket/login.ts"
import * as Wire from "../src/websocket/wire.ts"
import { bearer, byToken, Platform } from "./support.ts"

const { Int, String: Text, Uint8Array: Bytes } = Schema
/** None declares a user, so the node knows the party only from the gateway. */
class Wait extends Service.make("Wait", { payload: Int }) {}
class Narrow extends Service.make("Narrow", { payload: Int, concurrency: 1 }) {}
class Few extends Service.make("Few", { payload: Int, concurrency: 8 }) {}
class Keep extends Service.make("Keep", { payload: Bytes }) {}
class Whose extends Service.make("Whose", { payload: Int, success: Text, concurrency: 4 }) {}
class Ticks extends Service.make("Ticks", { success: Int, stream: true }) {}
class Rare extends Service.make("Rare", { success: Int, stream: true, concurrency: 8 }) {}
const Api = RpcGroup.make(Wait, Narrow, Few, Keep, Whose, Ticks, Rare)

const ticks = () =>
  Stream.concat(Stream.make(1), Stream.fromEffectRepeat(Effect.delay(Effect.succeed(1), 5000)))
const handlers = Layer.mergeAll(
  Wait.toLayer((ms) => Effect.sleep(ms)),
  Narrow.toLayer((ms) => Effect.sleep(ms)),
  Few.toLayer((ms) => Effect.sleep(ms)),
  Keep.toLayer(({ length }) => Effect.sleep(length > 100 ? "20 seconds" : 0)),
  Whose.toLayer(
    Effect.fnUntraced(function* (depth) {
      yield* Effect.sleep(100)
      if (depth > 0) return yield* Effect.orDie((yield* Client).call(Whose, depth - 1))
      return (yield* CurrentRequest).party ?? "nobody"
    })
  ),
  Ticks.toLayer(ticks),
  Rare.toLayer(ticks)
)

const start = Effect.fnUntraced(function* (
  limits: CloudNodeOptions["limits"] = {},
  options: Pick<GatewayOptions, "authenticate" | "limits"> = {}
) {
  const Node = Layer.provide(CloudNode.layer(Api, { listen: "127.0.0.1:0", limits }), handlers)
  const { address } = Context.get(yield* Layer.build(Node), CloudNode)
  const client = yield* Layer.build(Client.layer({ seeds: [address] }))
  const gateway = yield* Effect.provide(
    Gateway.handler({ services: Api, ...byToken, ...options } as never),
    client
  )
  /** `who` is a user, and with a dot also an address. */
  const send = (who: string, name: string, body: unknown = null) => {
    const request = new Request(`https://localhost/call/${name}`, {
      method: "POST",
      headers: bearer(who),
      body: body instanceof Uint8Array ? body : JSON.stringify(body)
    })
    return Effect.promise(() => gateway.fetchFrom(who.includes(".") ? who : "10.0.0.1", request))
  }
  /** Returns the responses that have come so far. */
  const flood = Effect.fnUntraced(function* (count: number, ...request: Parameters<typeof send>) {
    const responses: Array<Response> = []
    const one = Effect.suspend(() => Effect.map(send(...request), (each) => responses.push(each)))
    for (let at = 0; at < count; at++)
      yield* Effect.andThen(Effect.forkScoped(one), Effect.sleep(10))
    yield* Effect.sleep(200)
    return responses
  })
  const isServed = Effect.fnUntraced(function* (...request: Parameters<typeof send>) {
    const startMs = yield* Clock.currentTimeMillis
    const { ok } = yield* send(...request)
    return ok && (yield* Clock.currentTimeMillis) - startMs < 500
  })
  return { flood, isServed, send }
})

type Step = Effect.Effect<unknown, unknown, Scope.Scope | Layer.Success<typeof Platform>>
const test = (name: string, body: () => Generator<Step, void, never>) =>
  simulated(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Platform)))

const statuses = (responses: ReadonlyArray<Response>) => responses.map(({ status }) => status)

test("[FA20] one user's slow calls leave places on the connection, and all are served", function* () {
  const { flood, isServed } = yield* start({ connectionMax: 8 })
  const eves = yield* flood(20, "eve", "Wait", 3000)
  assert.isTrue(yield* isServed("bob", "Wait", 0))
  yield* Effect.sleep("15 seconds")
  assert.deepEqual(statuses(eves), Array(20).fill(204))
})

long(test)("[FA20] so do those of an address without a login, and large bodies", function* () {
  const { flood, isServed } = yield* start(
    { connectionBytesMax: 10_000 },
    { authenticate: "anyone" }
  )
  yield* flood(20, "192.0.2.1", "Keep", new Uint8Array(990))
  assert.isTrue(yield* isServed("192.0.2.2", "Keep", new Uint8Array(100)))
})

long(test)(
  "[FA21] one user leaves some of a service's concurrency, and of its queue",
  function* () {
    const { flood, isServed, send } = yield* start({ queueMax: 8 })
    yield* flood(20, "eve", "Few", 5000)
    assert.isTrue(yield* isServed("bob", "Few", 0))
    yield* flood(20, "eve", "Narrow", 1000)
    const startMs = yield* Clock.currentTimeMillis
    yield* send("bob", "Narrow", 0)
    assert.isBelow((yield* Clock.currentTimeMillis) - startMs, 2000)
  }
)

test("[FA21] users take turns in the queue of a service", function* () {
  const { flood, isServed } = yield* start()
  yield* flood(40, "eve", "Narrow", 150)
  assert.isTrue(yield* isServed("bob", "Narrow", 0))
})

for (const [stream, limits] of [
  ["Rare", {}],
  ["Ticks", { connectionWaitsMax: 8 }]
] as const)
  test(`[FA21] one user leaves streams of ${stream}, and the node is not avoided for others`, function* () {
    const { flood, isServed } = yield* start(limits)
    assert.lengthOf(yield* flood(12, "eve", stream), 6)
    assert.isTrue(yield* isServed("bob", stream))
  })

test("[FA21] a nested call has the party of its handler, and does not wait for that one's share", function* () {
  const { flood } = yield* start()
  const eves = yield* flood(8, "eve", "Whose", 1)
  yield* Effect.sleep("3 seconds")
  const parties = yield* Effect.promise(() => Promise.all(eves.map((each) => each.json())))
  assert.deepEqual(parties, Array(8).fill("user eve"))
})

for (const [limit, max, name, body] of [
  ["requestsMax", 8, "Wait", 20_000],
  ["streamsMax", 8, "Ticks", null],
  ["bufferBytesMax", 8000, "Keep", new Uint8Array(1000)]
] as const)
  test(`[FA22] one user gets three quarters of ${limit}, and then a time to retry`, function* () {
    const { flood, isServed } = yield* start({}, { limits: { [limit]: max, bodyBytesMax: 1000 } })
    const refused = (yield* flood(10, "eve", name, body)).filter(({ ok }) => !ok)
    assert.deepEqual(statuses(refused), [503, 503, 503, 503])
    assert.equal(refused[0]!.headers.get("retry-after"), "1")
    assert.include(
      yield* Effect.promise(() => refused[0]!.text()),
      `share of the gateway's limits.${limit}`
    )
    assert.isTrue(yield* isServed("bob", name, name === "Keep" ? Uint8Array.of(1) : body && 0))
  })

/** A login whose checks answer as `state.answer` says. */
const makeLogin = () => {
  const state = { answer: "yes" as "yes" | "no" | "none" }
  const authenticate = () =>
    state.answer === "none"
      ? Effect.never
      : Effect.succeed(state.answer === "yes" ? { id: "ada" } : undefined)
  return { authenticate, state }
}

const openSocket = Effect.gen(function* () {
  const { authenticate, state } = makeLogin()
  const protocols = Wire.protocolsFor("token").join()
  const request = { "sec-websocket-protocol": protocols }
  const login = new Login({ id: "ada" }, undefined, Auth.make({ authenticate }, []), request)
  // The page answers each request for a token with the same one.
  const send = (text: string) => {
    if (text !== Wire.renewal) return
    state.answer = "none"
    login.offer(protocols)
  }
  yield* Effect.forkScoped(login.keepCurrent(send))
  return { state, hasEnded: () => login.ended.isOpen() }
})

const openStream = Effect.gen(function* () {
  const { authenticate, state } = makeLogin()
  const response = yield* (yield* start({}, { authenticate })).send("ada", "Ticks")
  let hasEnded = false
  void response.text().finally(() => (hasEnded = true))
  return { state, hasEnded: () => hasEnded }
})

for (const [what, open] of [
  ["socket", openSocket],
  ["stream", openStream]
] as const) {
  test(`[FA26] a ${what} outlives checks without an answer, and ends at a refusal`, function* () {
    const { hasEnded, state } = yield* open
    state.answer = "none"
    yield* Effect.sleep("90 seconds")
    assert.isFalse(hasEnded())
    state.answer = "no"
    yield* Effect.sleep("30 seconds")
    assert.isTrue(hasEnded())
  })

  long(test)(`[FA26] a ${what} ends five minutes after its last check has passed`, function* () {
    const { hasEnded, state } = yield* open
    state.answer = "none"
    yield* Effect.sleep("299 seconds")
    assert.isFalse(hasEnded())
    yield* Effect.sleep("2 seconds")
    assert.isTrue(hasEnded())
  })
}
