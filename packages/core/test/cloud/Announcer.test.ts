import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import * as Announcer from "../../src/cloud/reports/Announcer.ts"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Halt } from "@distri/rpc/base/Halt"
import * as Wire from "@distri/rpc/wire/Wire"
import type { Connection } from "@distri/rpc/transport/Transport"
import { nodeId, reportOf } from "./support.ts"

/** A client that records every frame it receives. */
const listener = (hears: (message: Wire.Message) => void = () => {}) => {
  const heard: Array<string> = []
  const connection: Connection = {
    remote: "a client",
    send: (head, body = new Uint8Array()) =>
      Effect.sync(() => {
        const frame = new Uint8Array([...head, ...body])
        const message = Effect.runSync(Effect.fromResult(Wire.decode(frame)))
        hears(message)
        heard.push(
          message._tag === "Node" ? `${message.info.node} ${message.info.seq}` : message._tag
        )
      }),
    receive: Effect.never,
    close: Effect.void
  }
  return { heard, connection }
}

const Table = NodeTable.layer.pipe(Layer.provideMerge(Halt.layer))

describe("Announcer", () => {
  it.effect("announces a new node immediately, and periodically resends only its own report", () =>
    Effect.gen(function* () {
      const table = yield* NodeTable
      const announce = yield* Announcer.make(nodeId("own"))
      const client = listener()
      yield* table.report(reportOf("own"))
      yield* Effect.forkScoped(announce(client.connection))
      yield* TestClock.adjust("1 millis")
      yield* table.report(reportOf("other"))
      yield* TestClock.adjust("1 millis")
      const greeting = ["node-own 0", "node-other 0"]
      assert.deepStrictEqual(client.heard, greeting)
      for (let seq = 1; seq <= 17; seq++) {
        yield* table.report(reportOf("own", { seq, version: seq < 3 ? 0 : 3 }))
        yield* table.report(reportOf("other", { seq }))
        yield* TestClock.adjust("2 seconds")
      }
      const own = Array.from({ length: 17 }, (_, at) => `node-own ${at + 1}`)
      // Version 3 changes the report; after that it is unchanged for 30 s.
      const heard = Array.from(own, () => "Alive").with(2, own[2]!)
      assert.deepStrictEqual(client.heard.slice(2), heard)
      yield* table.report(reportOf("own", { seq: 18, version: 3 }))
      yield* table.report(reportOf("other", { seq: 18 }))
      yield* TestClock.adjust("2 seconds")
      assert.strictEqual(client.heard.at(-1), "node-own 18")
    }).pipe(Effect.provide(Table))
  )

  it.effect.each([
    { subscribers: 40, perTick: 40 },
    { subscribers: 120, perTick: 50 },
    { subscribers: 1200, perTick: 60 }
  ])("refreshes $subscribers subscribers in time, $perTick at once", ({ subscribers, perTick }) =>
    Effect.gen(function* () {
      const table = yield* NodeTable
      const announce = yield* Announcer.make(nodeId("own"))
      yield* table.report(reportOf("own"))
      let heartbeats = 0
      const clients = Array.from({ length: subscribers }, () =>
        listener(({ _tag }) => (heartbeats += Number(_tag === "Alive")))
      )
      for (const { connection } of clients) yield* Effect.forkScoped(announce(connection))
      const byTick: Array<number> = []
      for (let tick = 0; tick < 21; tick++) {
        heartbeats = 0
        yield* TestClock.adjust("100 millis")
        byTick.push(heartbeats)
      }
      assert.strictEqual(Math.max(...byTick), perTick)
      assert.isTrue(clients.every(({ heard }) => heard.includes("Alive")))
    }).pipe(Effect.provide(Table))
  )

  it.effect("[SE2] names collections to nodes, and to clients that may use the database", () =>
    Effect.gen(function* () {
      const table = yield* NodeTable
      const collections = [{ name: "notes", documents: 1, bytes: 10, version: 1 }]
      yield* table.report(reportOf("own", { collections }))
      const heard: Array<unknown> = []
      const hears = (message: Wire.Message) =>
        message._tag === "Node" && heard.push(message.info.collections)
      for (const mayCall of [true, false]) {
        const announce = yield* Announcer.make(nodeId("own"), () => mayCall)
        for (const identity of [{ _tag: "Cloud" }, { _tag: "Node", node: "node-b" }] as const)
          yield* Effect.forkScoped(announce(listener(hears).connection, { identity }))
        yield* TestClock.adjust("1 millis")
      }
      assert.deepStrictEqual(heard, [collections, collections, undefined, collections])
    }).pipe(Effect.provide(Table))
  )

  it.effect(
    "sends a slow client only the latest report, and disconnects one that does not read for 30 s",
    () =>
      Effect.gen(function* () {
        const table = yield* NodeTable
        const announce = yield* Announcer.make(nodeId("own"))
        const { connection, heard } = listener()
        const reads = Latch.makeUnsafe(false)
        let isClosed = false
        const slow = {
          ...connection,
          send: (head, body) => Effect.andThen(reads.await, connection.send(head, body)),
          close: Effect.sync(() => (isClosed = true))
        } as Connection
        yield* table.report(reportOf("own"))
        yield* Effect.forkScoped(announce(slow))
        yield* TestClock.adjust("1 millis")
        for (let seq = 1; seq < 10; seq++) {
          yield* table.report(reportOf("own", { seq, version: seq }))
          yield* TestClock.adjust("2 seconds")
        }
        yield* reads.open
        yield* TestClock.adjust("1 millis")
        assert.deepStrictEqual(heard, ["node-own 0", "node-own 9"])
        assert.isFalse(isClosed)
        yield* reads.close
        yield* TestClock.adjust("33 seconds")
        assert.isTrue(isClosed)
      }).pipe(Effect.provide(Table))
  )
})
