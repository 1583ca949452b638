import { assert, describe, it } from "@effect/vitest"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import * as Result from "effect/Result"
import * as TestClock from "effect/testing/TestClock"
import * as ClientConnection from "@distri/rpc/wire/ClientConnection"
import * as Handshake from "@distri/rpc/wire/Handshake"
import * as Wire from "@distri/rpc/wire/Wire"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import { Echo, address, startClient } from "../../../harness/cloud.ts"
import { nodeId, reportOf, service } from "../cloud/support.ts"

const always = () => true

describe("when a node is silent", () => {
  it.effect("[CL26] a retryable request fails after 3 s, and the node gets an interrupt", () =>
    Effect.gen(function* () {
      const { heard, link } = yield* open
      const read = yield* request(link, always)
      yield* TestClock.adjust("2900 millis")
      assert.isUndefined(read.pollUnsafe())
      yield* TestClock.adjust("100 millis")
      assert.deepInclude(yield* Effect.flip(Fiber.join(read)), {
        _tag: "RequestLost",
        started: true
      })
      assert.deepStrictEqual(heard.slice(-2), ["Probe", "Interrupt"])
      const lost = yield* Effect.forkChild(link.closed, { startImmediately: true })
      assert.isUndefined(lost.pollUnsafe())
    })
  )

  it.effect("[CL26] a request that is not retryable waits until the connection closes", () =>
    Effect.gen(function* () {
      const { link } = yield* open
      const once = yield* request(link)
      yield* request(link, always)
      yield* TestClock.adjust("9 seconds")
      assert.isUndefined(once.pollUnsafe())
      yield* TestClock.adjust("7 seconds")
      assert.deepInclude(yield* Effect.flip(Fiber.join(once)), { _tag: "RequestLost" })
      yield* link.closed
    })
  )

  it.effect("[CL26] a retryable request fails even if the node never reads it", () =>
    Effect.gen(function* () {
      const { link, silence } = yield* open
      silence.reads = false
      const read = yield* request(link, always)
      yield* TestClock.adjust("3 seconds")
      assert.deepInclude(yield* Effect.flip(Fiber.join(read)), { _tag: "RequestLost" })
    })
  )

  it.effect(
    "[CL26] a slow request keeps waiting if the node answers a probe within two seconds",
    () =>
      Effect.gen(function* () {
        const { answer, heard, link } = yield* open
        const read = yield* request(link, always)
        for (let at = 0; at < 10; at++) {
          yield* TestClock.adjust("2900 millis")
          assert.strictEqual(heard.at(-1), "Probe")
          yield* answer
        }
        assert.isUndefined(read.pollUnsafe())
      })
  )

  it.effect("[CL26] a call is retried on another node", () =>
    Effect.gen(function* () {
      const still = yield* speechless("still", 7401)
      const other = yield* speechless("other", 7402)
      const { call, registerNode } = yield* startClient([7401], 1).pipe(
        Effect.provideService(Transport, reaching(still, other)),
        Effect.provide(SecureRandom.layerWebCrypto)
      )
      yield* still.tells("other", 7402)
      const echo = yield* Effect.forkChild(call(Echo, new Uint8Array()))
      yield* Effect.repeat(TestClock.adjust("10 millis"), { times: 9 })
      assert.deepStrictEqual(requestsOf(still, other), [1, 0])
      yield* registerNode(address(7402))
      yield* TestClock.adjust("2800 millis")
      assert.deepStrictEqual(requestsOf(still, other), [1, 0])
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(requestsOf(still, other), [1, 1])
      yield* Fiber.interrupt(echo)
    })
  )

  it.effect("[CL26] a call waits if there is no other node", () =>
    Effect.gen(function* () {
      const still = yield* speechless("still", 7401)
      const { call } = yield* startClient([7401], 1).pipe(
        Effect.provideService(Transport, reaching(still)),
        Effect.provide(SecureRandom.layerWebCrypto)
      )
      const echo = yield* Effect.forkChild(call(Echo, new Uint8Array()))
      yield* Effect.repeat(TestClock.adjust("10 millis"), { times: 9 })
      yield* TestClock.adjust("8 seconds")
      assert.notInclude(still.heard, "Interrupt")
      assert.deepStrictEqual(requestsOf(still), [1])
      yield* Fiber.interrupt(echo)
    })
  )

  it.effect("[CL26] no extra probes are sent while no request is pending", () =>
    Effect.gen(function* () {
      const { heard, link } = yield* open
      yield* Fiber.interrupt(yield* request(link, always))
      yield* TestClock.adjust("4500 millis")
      assert.deepStrictEqual(heard, ["Request", "Interrupt"])
    })
  )
})

/** Advances the clock, with a report every half second. */
const reportFor = (seconds: number, { tells }: Speechless) =>
  Effect.replicateEffect(Effect.andThen(tells("a", 7401), TestClock.adjust(500)), 2 * seconds)

describe("[CL33] when a node only reports", () => {
  it.effect("its requests fail as if it were silent", () =>
    Effect.gen(function* () {
      const node = yield* open
      const [read, once] = [yield* request(node.link, always), yield* request(node.link)]
      yield* reportFor(3, node)
      assert.isDefined(read.pollUnsafe())
      assert.isUndefined(once.pollUnsafe())
      yield* reportFor(9, node)
      assert.isDefined(once.pollUnsafe())
    })
  )

  it.effect("one answered probe lets a slow request wait", () =>
    Effect.gen(function* () {
      const node = yield* open
      const once = yield* request(node.link)
      yield* Effect.andThen(reportFor(6, node), node.answer)
      yield* reportFor(14, node)
      assert.isUndefined(once.pollUnsafe())
      assert.deepStrictEqual(node.heard, ["Request", "Probe"])
    })
  )

  it.effect("an answer to an earlier request does not let a later one wait", () =>
    Effect.gen(function* () {
      const node = yield* open
      const [, later] = [yield* request(node.link), yield* request(node.link)]
      yield* Effect.andThen(reportFor(3, node), node.says(Wire.encodeProceed(1)))
      yield* reportFor(10, node)
      assert.isUndefined(later.pollUnsafe())
      yield* reportFor(2, node)
      assert.isDefined(later.pollUnsafe())
    })
  )

  it.effect("the late answer to an earlier probe gains no time", () =>
    Effect.gen(function* () {
      const node = yield* open
      yield* Effect.andThen(request(node.link), reportFor(6, node))
      yield* Effect.andThen(node.says(Wire.encodeProceed(1)), TestClock.adjust(1))
      const later = yield* request(node.link)
      yield* Effect.andThen(reportFor(4, node), node.answer)
      yield* reportFor(8, node)
      assert.isDefined(later.pollUnsafe())
    })
  )

  it.effect("a large upload, which may hold up the probe, goes on", () =>
    Effect.gen(function* () {
      const node = yield* open
      node.silence.reads = false
      const upload = yield* request(node.link, always, new Uint8Array(100_000))
      yield* reportFor(20, node)
      assert.isUndefined(upload.pollUnsafe())
    })
  )
})

/** A connection to a fake node that sends its hello and report, and then only the frames that the test sends. */
const speechless = Effect.fnUntraced(function* (name: string, port: number) {
  const said = yield* Queue.unbounded<Uint8Array>()
  const heard: Array<string> = []
  const silence = { reads: true }
  let probe = 0
  const hear = (frame: Uint8Array) => {
    // The first frame is the hello.
    if (frame[0] === 0x7b) return
    const message = Result.getOrThrow(Wire.decode(frame))
    heard.push(message._tag)
    if (message._tag === "Probe") probe = message.id
  }
  const connection: Connection = {
    remote: name,
    send: (head) =>
      Effect.suspend(() => (silence.reads ? Effect.sync(() => hear(head)) : Effect.never)),
    receive: Effect.map(Queue.take(said), (frame) => [frame]),
    close: Queue.shutdown(said)
  }
  const load = { inFlight: 0, queued: 0, meanMs: 0, version: 0, log: "" }
  const answer = Effect.suspend(() => Queue.offer(said, Wire.encodeLoad(probe, load)))
  const hello = { distri: 1, protocol: Handshake.protocol, release: "test", node: nodeId(name) }
  yield* Queue.offer(said, new TextEncoder().encode(JSON.stringify(hello)))
  /** Reports a node. */
  const tells = (node: string, at: number) => {
    const report = reportOf(node, { address: address(at), services: [service("Echo")] })
    const { body, head } = Wire.encodeNode(report, 0)
    return Queue.offer(said, Uint8Array.from([...head, ...body]))
  }
  yield* tells(name, port)
  const says = (frame: Uint8Array) => Queue.offer(said, frame)
  return { answer, connection, heard, says, silence, tells }
})

type Speechless = Effect.Success<ReturnType<typeof speechless>>

/** The nodes at port 7401 and on. */
const reaching = (...nodes: ReadonlyArray<Speechless>) =>
  Transport.of({
    dial: (to) => Effect.succeed(nodes.find((_, at) => address(7401 + at) === to)!.connection),
    listen: () => Effect.never
  })

const requestsOf = (...nodes: ReadonlyArray<Speechless>) =>
  nodes.map(({ heard }) => heard.filter((tag) => tag === "Request").length)

const open = Effect.gen(function* () {
  const node = yield* speechless("a", 7401)
  const link = yield* ClientConnection.open(address(7401), {}, () => Effect.void).pipe(
    Effect.provideService(Transport, reaching(node))
  )
  yield* TestClock.adjust("1 millis")
  yield* node.answer
  yield* Effect.yieldNow
  return { ...node, link }
})

const request = (
  link: ClientConnection.ClientConnection,
  canRetryElsewhere?: () => boolean,
  body = new Uint8Array()
) =>
  Effect.forkChild(
    ClientConnection.sendRequest(link, {
      target: { service: "Echo", mode: "typed", fingerprint: "0123456789abcdef" },
      body,
      remainingMs: 60_000,
      ...(canRetryElsewhere !== undefined && { canRetryElsewhere })
    }),
    { startImmediately: true }
  )
