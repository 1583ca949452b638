/** A gateway whose connections are all taken. */
import { assert } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { generateKeyPairSync } from "node:crypto"
import { once } from "node:events"
import { Socket } from "node:net"
import * as tls from "node:tls"
import * as Certificate from "../../node/src/certificate.ts"
import { Connections, openFilesMax } from "../src/http/connections.ts"
import { eventually, Hold, start, startGateway, startNode, test } from "./support.ts"

const head = (line: string) => `${line} HTTP/1.1\r\nhost: localhost\r\n\r\n`
const next = (socket: Socket, event: string) =>
  Effect.promise(() => once(socket, event).then(String))
const closedOf = (sockets: ReadonlyArray<Socket>) => sockets.map(({ destroyed }) => destroyed)

for (const [kind, text, event] of [
  ["are kept alive", head("GET /health/live"), "data"],
  ["are silent", "", "connect"],
  ["have sent half a head", "GET /health/live HT", "connect"],
  ["owe the body of a refused request", "POST / HTTP/1.1\r\ncontent-length: 9\r\n\r\n", "data"]
] as const)
  test(`[GW63] connections that ${kind} give way, the oldest first, and a call does not`, function* () {
    const { handlers, raw, send } = yield* start({ limits: { requestsMax: 2 } })
    // The first of these two requests ends at once.
    const busy = yield* raw(head("GET /health/live") + head("POST /call/Hold"))
    yield* next(busy, "data")
    yield* eventually(() => handlers.running === 1)
    const visit = Effect.tap(raw(text), (socket) => next(socket.resume(), event))
    const idle = yield* Effect.replicateEffect(visit, 5)
    assert.equal((yield* send("GET /health/ready")).status, 200)
    yield* eventually(() => closedOf(idle).filter(Boolean).length >= 3)
    assert.deepEqual(closedOf([busy, ...idle]), [false, true, true, true, false, false])
    yield* handlers.gate.open
    assert.match(yield* next(busy, "data"), /^HTTP\/1.1 204/)
  })

test("[GW63] a WebSocket and a stream that hold all places stay, and probes get an answer", function* () {
  const { connect, events, handlers, raw, refuses, send } = yield* start({
    limits: { requestsMax: 2 }
  })
  const call = yield* Effect.forkChild((yield* connect()).call(Hold, undefined))
  yield* events("GET /collections/notes/changes")
  yield* eventually(() => handlers.running === 1)
  const [first] = yield* Effect.replicateEffect(raw(""), 6)
  yield* eventually(() => first!.destroyed)
  assert.equal((yield* send("GET /health/live")).status, 200)
  yield* refuses(503, "requestsMax", "GET /health/ready")
  yield* Effect.andThen(handlers.gate.open, Fiber.join(call))
})

test("[GW63] with TLS, a connection without a handshake gives way, and a call does not", function* () {
  const { privateKey: signer } = generateKeyPairSync("ed25519")
  const cert = Certificate.make({ subject: signer, signer, uri: "distri:test", isAuthority: false })
  const key = String(signer.export({ type: "pkcs8", format: "pem" }))
  const { handlers, raw, url } = yield* start({ tls: { cert, key }, limits: { requestsMax: 1 } })
  const busy = tls.connect(Number(new URL(url).port), "127.0.0.1", { rejectUnauthorized: false })
  busy.write(head("POST /call/Hold"))
  yield* eventually(() => handlers.running === 1)
  const [first] = yield* Effect.replicateEffect(raw(""), 3)
  yield* eventually(() => first!.destroyed)
  assert.isFalse(busy.destroyed)
  yield* handlers.gate.open
  assert.match(yield* next(busy, "data"), /^HTTP\/1.1 204/)
  busy.destroy()
})

test("[GW63] idle connections leave a quarter of the files that the process may open", function* () {
  assert.equal(Number.isFinite(yield* openFilesMax), process.platform === "linux")
  const connections = new Connections(10_000, 100)
  const sockets = Array.from({ length: 80 }, () => new Socket())
  for (const socket of sockets) connections.add(socket)
  yield* eventually(() => sockets[0]!.destroyed)
  assert.equal(closedOf(sockets).indexOf(false), 5)
})

test("[GW78] at the limit, a body that has stalled gives way, and a call does not", function* () {
  const { client, handlers } = yield* startNode
  let nowMs = Date.now()
  const clock = Object.assign(Object.create(yield* Clock.Clock), {
    currentTimeMillisUnsafe: () => nowMs
  })
  const starting = startGateway(client, { limits: { requestsMax: 2 } })
  const { raw, refuses, send } = yield* Effect.provideService(starting, Clock.Clock, clock)
  const busy = yield* raw(head("POST /call/Hold"))
  yield* eventually(() => handlers.running === 1)
  const silent = yield* raw(
    "POST /call/Buy HTTP/1.1\r\nhost: localhost\r\nexpect: 100-continue\r\ncontent-length: 9\r\n\r\n{"
  )
  yield* next(silent, "data")
  const answer = yield* Effect.forkChild(next(silent, "data"))
  yield* refuses(503, "requestsMax", "GET /health/ready")
  nowMs += 3000
  assert.equal((yield* send("GET /health/ready")).status, 200)
  assert.match(yield* Fiber.join(answer), /^HTTP\/1.1 408/)
  yield* handlers.gate.open
  assert.match(yield* next(busy, "data"), /^HTTP\/1.1 204/)
})
