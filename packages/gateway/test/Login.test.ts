import { Client } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Effect, Fiber, Queue, Stream } from "effect"
import { once } from "node:events"
import { long } from "../../harness/tags.ts"
import * as GatewayClient from "../src/GatewayClient.ts"
import {
  bearer,
  byToken,
  Count,
  eventually,
  Hold,
  Inspect,
  Notes,
  start,
  Sum,
  test
} from "./support.ts"

/** A gateway that accepts only `session.token`, and checks its open connections every 10 ms. */
const startWithSession = Effect.gen(function* () {
  const session = { token: "first", accepted: [] as Array<string> }
  const gateway = yield* start({
    shorten: "1 minute",
    authenticate: async ({ token }) => {
      if (token !== session.token) return undefined
      session.accepted.push(token)
      return { id: "ada" }
    }
  })
  return { ...gateway, session }
})

test("[GW15] a page renews its token, and its upload goes on", function* () {
  const { connect, session } = yield* startWithSession
  const { upload } = yield* connect(async () => session.token)
  const expire = Effect.suspend(() => {
    session.token = "second"
    return eventually(() => session.accepted.filter((token) => token === "second").length > 3)
  })
  const numbers = Stream.concat(Stream.make(1), Stream.fromEffect(Effect.as(expire, 2)))
  assert.strictEqual(yield* upload(Sum, numbers), 3)
})

long(test)(
  "[GW15] when a login ends, its running call is answered, and the first call after the next login works",
  function* () {
    const { connect, handlers, session } = yield* startWithSession
    let token = "first"
    const { call, upload } = yield* connect(Effect.sync(() => token))
    const held = yield* Effect.forkChild(call(Hold, undefined))
    yield* eventually(() => handlers.running === 1)
    const logOut = Effect.sync(() => (session.token = "second"))
    const numbers = Stream.concat(Stream.fromEffectDrain(logOut), Stream.never)
    assert.strictEqual((yield* Effect.flip(upload(Sum, numbers)))._tag, "StreamBroken")
    assert.strictEqual((yield* Effect.flip(call(Inspect, undefined)))._tag, "NotAuthorized")
    token = "second"
    yield* call(Inspect, undefined)
    yield* handlers.gate.open
    yield* Fiber.join(held)
  }
)

test("[GW15] checks that hang for minutes end the stream, and one gives a request status 503", function* () {
  let hangs = false
  const { events, refuses } = yield* start({
    shorten: ["1 minute", "10 seconds", "4 minutes"],
    authenticate: () => (hangs ? Effect.never : Effect.succeed({ id: "ada" }))
  })
  const next = yield* events("GET /collections/notes/changes")
  yield* next
  hangs = true
  assert.strictEqual((yield* next).data.status, 503)
  yield* refuses(503, "login took over", "GET /collections/notes")
})

test("[GW15] a live query outlives a token that fails once", function* () {
  let failures = 1
  const token = Effect.suspend(() => (failures-- > 0 ? Effect.die("offline") : Effect.succeed("a")))
  const { collection } = yield* (yield* start(byToken)).connect(token)
  const results = yield* Stream.toQueue(collection(Notes).live(), { capacity: 1 })
  assert.isEmpty((yield* Queue.take(results)).found)
})

test("[GW7] WebSockets without a login count neither as streams nor as requests", function* () {
  const { raw, send } = yield* start({ ...byToken, limits: { streamsMax: 1, requestsMax: 1 } })
  const socket = yield* raw(
    "GET /distri HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n"
  )
  assert.include(String(yield* Effect.promise(() => once(socket, "data"))), "101")
  assert.strictEqual((yield* send(`POST /call/${Count._tag}`, 2, bearer("ada"))).status, 200)
})

test("no error repeats the password or the query of a gateway's URL", function* () {
  const { stop, url } = yield* start()
  yield* stop
  for (const scheme of ["http://", "htp://", ""]) {
    const page = GatewayClient.layer({
      url: `${scheme}ada:secret@${new URL(url).host}/?key=secret`
    })
    const dial = Client.use(({ call }) => call(Inspect, undefined, { node: "gateway:0" as never }))
    const text = Cause.pretty(yield* Effect.flip(Effect.sandbox(Effect.provide(dial, page))))
    assert.deepEqual([text.includes(new URL(url).host), text.includes("secret")], [true, false])
  }
})
