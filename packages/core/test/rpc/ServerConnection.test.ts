import { assert, describe, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import * as TestClock from "effect/testing/TestClock"
import * as ServerConnection from "@distri/rpc/server/ServerConnection"
import * as Handshake from "@distri/rpc/wire/Handshake"
import type { Respond } from "@distri/rpc/server/requestTable"
import * as Wire from "@distri/rpc/wire/Wire"
import type { NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import type { Connection } from "@distri/rpc/transport/Transport"
import * as NodeReport from "../../src/cloud/reports/NodeReport.ts"
import { nodeId, reportOf } from "../cloud/support.ts"

const upload: Wire.RequestHead = {
  target: { service: "Execute", mode: "typed" },
  size: 0,
  remainingMs: 600_000,
  idempotencyKey: undefined,
  log: "",
  seen: 0
}

type Frames = readonly [Uint8Array, ...Array<Uint8Array>]

/** Serves a fake client or node that the test controls, and records the reports received. */
const serve = Effect.fnUntraced(function* (node?: NodeId, overrides?: Partial<Connection>) {
  const started: Array<Uint8Array> = []
  const reports: Array<readonly [from: NodeId, about: NodeId]> = []
  const alive: Array<NodeId> = []
  const responders: Array<Respond> = []
  const said = yield* Queue.unbounded<Frames>()
  const connection: Connection = {
    remote: "a client",
    send: () => Effect.void,
    receive: Queue.take(said),
    close: Effect.void,
    ...overrides
  }
  const say = (...frames: Frames) => Queue.offer(said, frames)
  const context = {
    node: nodeId("own"),
    cluster: "test",
    server: {
      connectionLimits: { requests: 256, bytes: 1000 },
      load: () => Effect.succeed({ inFlight: 0, queued: 0, meanMs: 0, version: 0, log: "" }),
      mayCall: () => true,
      admit: (_caller: unknown, _head: unknown, respond: Respond) => ({
        id: responders.push(respond)
      }),
      start: (_: number, body: Uint8Array) => void started.push(body),
      recordProgress: () => {},
      cancel: () => {}
    } as never,
    trackClient: <A, E>(session: Effect.Effect<A, E>) => session,
    onRaftFrame: () => undefined,
    onReport: (from: NodeId, report: UpdateInfo) =>
      Effect.sync(() => void reports.push([from, report.node])),
    onClose: () => {},
    onHeartbeat: (from: NodeId) => Effect.sync(() => void alive.push(from)),
    announce: () => Effect.never
  }
  const session = yield* Effect.forkScoped(
    Effect.flip(ServerConnection.serve(context, connection, 1))
  )
  const hello = { distri: 1, protocol: Handshake.protocol, release: "test", node }
  yield* say(new TextEncoder().encode(JSON.stringify(hello)))
  yield* TestClock.adjust("1 millis")
  return { alive, reports, responders, say, session, started }
})

describe("ServerConnection", () => {
  it.effect("closes a connection that is idle for 60 s", () =>
    Effect.gen(function* () {
      const { session } = yield* serve()
      yield* TestClock.adjust("59 seconds")
      assert.isUndefined(session.pollUnsafe())
      yield* TestClock.adjust("1 seconds")
      assert.include((yield* Fiber.join(session)).message, "silent for 60 s")
    })
  )

  it.effect("any frame resets the idle timeout", () =>
    Effect.gen(function* () {
      const { say, session } = yield* serve()
      for (let at = 0; at < 4; at++) {
        yield* TestClock.adjust("40 seconds")
        yield* say(Wire.encodeProbe(at, ""))
      }
      yield* TestClock.adjust("59 seconds")
      assert.isUndefined(session.pollUnsafe())
      yield* TestClock.adjust("2 seconds")
      assert.include((yield* Fiber.join(session)).message, "silent for 60 s")
    })
  )

  it.effect.each([
    { requestMs: 0, longestRun: 200 },
    { requestMs: 1, longestRun: 24 }
  ])(
    "[LI35] of 200 pipelined requests of $requestMs ms, $longestRun start without a pause",
    ({ requestMs, longestRun }) =>
      Effect.gen(function* () {
        let started: ReadonlyArray<Uint8Array> = []
        const clock = Object.create(yield* Clock.Clock, {
          monotonicTimeNanosUnsafe: { value: () => BigInt(started.length * requestMs * 1e6) }
        })
        const served = yield* Effect.provideService(serve(), Clock.Clock, clock)
        started = served.started
        const ids = Array.from({ length: 200 }, (_, at) => at + 1)
        const [first, ...rest] = ids.map((id) =>
          Uint8Array.from([...Wire.encodeRequest(id, { ...upload, size: 1 }), id])
        )
        yield* served.say(first!, ...rest)
        const runs: Array<number> = []
        for (let turn = 0; turn < 50; turn++) {
          const before = started.length
          yield* Effect.yieldNow
          runs.push(started.length - before)
        }
        assert.strictEqual(Math.max(...runs), longestRun)
        assert.deepStrictEqual(
          started.map(([id]) => id),
          ids
        )
      })
  )

  it.effect.each([
    { chunks: 5, secondsPerChunk: 20, closedAfterSeconds: undefined },
    { chunks: 5, secondsPerChunk: 40, closedAfterSeconds: 30 },
    { chunks: 50, secondsPerChunk: 20, closedAfterSeconds: 600 }
  ])(
    "a reply of $chunks chunks, read at $secondsPerChunk s each, is cut off after $closedAfterSeconds s",
    ({ chunks, secondsPerChunk, closedAfterSeconds }) =>
      Effect.gen(function* () {
        let closedAtMs: number | undefined
        const { responders, say } = yield* serve(undefined, {
          send: (_head, body) =>
            body?.length ? Effect.sleep(secondsPerChunk * 1000) : Effect.void,
          close: Effect.map(Clock.currentTimeMillis, (nowMs) => void (closedAtMs ??= nowMs))
        })
        yield* say(Wire.encodeRequest(1, upload))
        yield* TestClock.adjust("1 millis")
        const startMs = yield* Clock.currentTimeMillis
        const reply = responders[0]!(
          { outcome: "success", body: new Uint8Array(chunks * Wire.chunkBytes) },
          { inFlight: 0, queued: 0, meanMs: 0, version: 0, log: "" }
        )!
        const sent = yield* Effect.forkChild(Effect.exit(reply))
        yield* TestClock.adjust("1 hour")
        yield* Fiber.join(sent)
        assert.strictEqual(closedAtMs && (closedAtMs - startMs) / 1000, closedAfterSeconds)
      })
  )

  it.effect.each([0, 1, 4463, 4465, 70_000])(
    "[WI3] disconnects a client that sends a chunk of %i bytes when 4,464 remain",
    (length) =>
      Effect.gen(function* () {
        const { say, session, started } = yield* serve()
        const send = (id: number, part: Uint8Array) =>
          say(Uint8Array.from([...Wire.encodeChunk(id), ...part]))
        const body = new Uint8Array(Wire.chunkBytes + 4464)
        for (const id of [1, 2]) {
          yield* say(Wire.encodeRequest(id, { ...upload, size: body.length }))
          yield* send(id, body.subarray(0, Wire.chunkBytes))
        }
        yield* send(1, body.subarray(Wire.chunkBytes))
        yield* TestClock.adjust("1 millis")
        assert.deepStrictEqual(started, [body])
        assert.isUndefined(session.pollUnsafe())
        yield* send(2, new Uint8Array(length))
        yield* TestClock.adjust("1 millis")
        assert.isDefined(session.pollUnsafe())
        assert.include((yield* Fiber.join(session)).message, "chunk has the wrong size")
        assert.lengthOf(started, 1)
      })
  )

  it.effect("[CL4] accepts reports from nodes, and disconnects a client that sends one", () =>
    Effect.gen(function* () {
      const { body, head } = Wire.encodeNode(reportOf("other"), 0)
      const frame = Uint8Array.from([...head, ...body])
      const other = yield* serve(nodeId("other"))
      yield* other.say(frame)
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(other.reports, [[nodeId("other"), nodeId("other")]])
      yield* other.say(Wire.encodeAlive())
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(other.alive, [nodeId("other")])
      const client = yield* serve()
      yield* client.say(frame)
      assert.include((yield* Fiber.join(client.session)).message, "a client sent Node")
      assert.deepStrictEqual(client.reports, [])
    })
  )

  it.effect("[CL4] a report in the name of another node is dropped", () =>
    Effect.gen(function* () {
      const taken: Array<NodeId> = []
      const table = { report: (info: UpdateInfo) => Effect.sync(() => void taken.push(info.node)) }
      const take = NodeReport.accept(table as never)
      yield* take(nodeId("other"), reportOf("other"))
      yield* take(nodeId("other"), reportOf("own"))
      assert.deepStrictEqual(taken, [nodeId("other")])
    })
  )
})
