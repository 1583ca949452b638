import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as TestClock from "effect/testing/TestClock"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { startReporting } from "../../src/cloud/reports/reporting.ts"
import type { NodeReport } from "../../src/cloud/reports/NodeReport.ts"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Halt } from "@distri/rpc/base/Halt"
import type { ClientConnection } from "@distri/rpc/wire/ClientConnection"
import { nodeId, reportOf } from "./support.ts"

it.effect("[CL24] sends a report on a change, and otherwise a heartbeat every second", () =>
  Effect.gen(function* () {
    const { connect, heard, own } = yield* start
    connect("new")
    yield* TestClock.adjust("4 seconds")
    const news = ["report 0", "alive", "alive", "alive", "alive"]
    assert.deepStrictEqual(heard.get("new"), news)
    own.isCurrent = false
    yield* TestClock.adjust("1 second")
    own.isCurrent = true
    yield* TestClock.adjust("10 seconds")
    const later = ["report 1", ...Array.from({ length: 9 }, () => "alive"), "report 2"]
    assert.deepStrictEqual(heard.get("new"), [...news, ...later])
    // The heartbeat also refreshes the node's own table entry.
    const views = yield* SubscriptionRef.get((yield* NodeTable).nodes)
    assert.strictEqual(views.get(nodeId("own"))?.status, "up")
  }).pipe(Effect.provide(Table))
)

it.effect("[CL24] a node that comes later gets the report, and a slow one holds up no other", () =>
  Effect.gen(function* () {
    const { connect, heard } = yield* start
    connect("slow", Effect.never)
    connect("quick")
    yield* TestClock.adjust("3 seconds")
    connect("late")
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(heard.get("late"), ["report 0", "alive"])
    assert.deepStrictEqual(heard.get("slow"), ["report 0"])
    assert.strictEqual(heard.get("quick")!.length, 6)
  }).pipe(Effect.provide(Table))
)

const Table = NodeTable.layer.pipe(Layer.provideMerge(Halt.layer))

/** Starts a reporting node, and records what other nodes receive. */
const start = Effect.gen(function* () {
  const heard = new Map<string, Array<string>>()
  const connected = new Map<string, Partial<ClientConnection>>()
  const connect = (name: string, ready: Effect.Effect<void> = Effect.void) => {
    const words: Array<string> = []
    const hear = (word: string) => Effect.sync(() => void words.push(word))
    heard.set(name, words)
    connected.set(name, {
      sendReport: ({ seq }) => hear(`report ${seq}`),
      sendHeartbeat: Effect.andThen(ready, hear("alive"))
    })
  }
  const links = {
    connected: () => connected,
    nodeAt: (address: string) => address,
    addresses: Effect.sync(() => new Set(connected.keys())),
    connect: (address: string) => Effect.sync(() => connected.get(address))
  } as unknown as ConnectionPool["Service"]
  const own = { isCurrent: true }
  let seq = 0
  const report = {
    current: Effect.sync(() => reportOf("own", { seq: seq++, collections: [] })),
    isCurrent: () => Effect.sync(() => own.isCurrent),
    load: Effect.succeed(reportOf("own").load),
    state: Effect.succeed("ready")
  } as unknown as NodeReport
  yield* Effect.provideService(startReporting(report, Effect.succeed("all")), ConnectionPool, links)
  return { connect, heard, own }
})
