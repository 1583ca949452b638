import { assert, describe, it } from "@effect/vitest"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { makeRunCall } from "@distri/rpc/calls/call"
import { ConnectionPool, type Unreachable } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Placement } from "@distri/rpc/nodes/Placement"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { Halt } from "@distri/rpc/base/Halt"
import { DialFailed, FrameTooLarge } from "@distri/rpc/transport/Transport"
import { address } from "../../../harness/cloud.ts"
import { nodeId, reportOf, service } from "../cloud/support.ts"
import { answer as success, connectionTo, rawCall, refusing } from "./connections.ts"

const gone = new DialFailed({ address: address(7403), reason: "nothing listens there" })
const webServer = new FrameTooLarge({ remote: address(7403), bytes: 0x48545450, maxBytes: 1 })

const at = (name: string, port: number, more: Partial<UpdateInfo> = {}) =>
  reportOf(name, { address: address(port), services: [service("Execute")], ...more })

describe("NodeSelector", () => {
  it.effect("[CL1] reports why each node could not take the call", () =>
    Effect.gen(function* () {
      yield* reported(
        at("full", 7401),
        at("behind", 7402, { state: "catchingUp" }),
        at("gone", 7403)
      )
      yield* overload("full", 250)
      const error = yield* Effect.flip(call({ timeoutMs: 200 }))
      assert.deepInclude(error, {
        _tag: "CloudUnreachable",
        tried: [
          { node: nodeId("full"), why: "is full for another 250 ms" },
          { node: nodeId("behind"), why: "is catchingUp" },
          { node: address(7403), why: "cannot connect to 127.0.0.1:7403: nothing listens there" }
        ]
      })
    }).pipe(Effect.provide(connectedTo(["full", "behind"])))
  )

  it.effect("waits for the retry delay that a full node returned to another call", () => {
    const dialled: Array<string> = []
    return Effect.gen(function* () {
      yield* reported(at("full", 7401))
      yield* overload("full", 400)
      const answer = yield* Effect.forkChild(call({ timeoutMs: 10_000 }))
      yield* TestClock.adjust("399 millis")
      assert.isUndefined(answer.pollUnsafe())
      yield* TestClock.adjust("201 millis")
      yield* Fiber.join(answer)
      // The call waits once instead of polling.
      assert.deepStrictEqual(dialled, [address(7403)])
    }).pipe(Effect.provide(connectedTo(["full"], dialled)))
  })

  it.effect("[QA10] waits for the only node that offers the service if that node is busy", () => {
    const replies = [refusing(new Overloaded({ retryAfterMs: 50, reason: "eventLoop" }))]
    const busyOnce = Effect.suspend(() => replies.shift() ?? Effect.succeed(success))
    return Effect.gen(function* () {
      yield* reported(at("old", 7401, { services: [service("Stats")] }), at("new", 7402))
      const answer = yield* Effect.forkChild(call({ timeoutMs: 10_000 }))
      yield* Effect.replicateEffect(TestClock.adjust("100 millis"), 20)
      assert.strictEqual((yield* Fiber.join(answer)).head.outcome, "success")
    }).pipe(Effect.provide(connectedTo(["old", "new"], [], gone, busyOnce)))
  })

  it.effect.each([gone, webServer])("gives up early if no node runs at the address: %s", (why) =>
    Effect.gen(function* () {
      const answer = yield* Effect.forkChild(Effect.flip(call({ timeoutMs: 30_000 })))
      yield* TestClock.adjust("5 seconds")
      assert.include(String(answer.pollUnsafe()), why.message)
    }).pipe(Effect.provide(connectedTo([], [], why)))
  )

  it.effect("dials the leader by its name, for the next write", () => {
    const dialled: Array<string> = []
    return Effect.gen(function* () {
      yield* reported(at("a", 7401), at("b", 7402, { role: "leader" }))
      yield* call({ timeoutMs: 100 })
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(dialled, [nodeId("b")])
    }).pipe(Effect.provide(connectedTo(["a"], dialled)))
  })
})

const reported = Effect.fnUntraced(function* (...infos: ReadonlyArray<UpdateInfo>) {
  const table = yield* NodeTable
  yield* Effect.forEach(infos, (info) => table.report(info))
})

/** Records that the node rejected another call as overloaded. */
const overload = Effect.fnUntraced(function* (name: string, retryAfterMs: number) {
  const placement = yield* Placement
  const candidates = new Set([nodeId(name)])
  const ticket = yield* placement.pick("Execute", { candidates, probe: () => Effect.never })
  ticket.done({ _tag: "Overloaded", retryAfterMs })
})

/** A write that any node answers. */
const call = Effect.fnUntraced(function* ({ timeoutMs }: { readonly timeoutMs: number }) {
  const runCall = yield* makeRunCall
  const form = {
    target: { service: "Execute", mode: "bytes" },
    codecs: { decode: Effect.succeed },
    body: new Uint8Array()
  } as const
  return yield* rawCall(
    runCall,
    { request: form, countsTowardLimits: true, repeat: "keyed" },
    { timeout: timeoutMs }
  )
}, Effect.scoped)

/** A pool connected to these nodes. It records dials in `dialled`. The node at port 7403 is not running. */
const connectedTo = (
  names: ReadonlyArray<string>,
  dialled: Array<string> = [],
  why: Unreachable["error"] = gone,
  reply = Effect.succeed(success)
) => {
  const connections = new Map(names.map((name) => [nodeId(name), connectionTo(name, reply)]))
  return Placement.layer.pipe(
    Layer.merge(SecureRandom.layerWebCrypto),
    Layer.provideMerge(NodeTable.layer),
    Layer.provide(Halt.layer),
    Layer.merge(
      Layer.mock(ConnectionPool, {
        connected: () => connections,
        connectToAnother: () =>
          Effect.suspend(() => {
            dialled.push(gone.address)
            return Effect.fail([{ address: gone.address, error: why }])
          }),
        nodeAt: () => undefined,
        resetBackoff: () => {},
        connectToNode: (node) =>
          Effect.andThen(
            Effect.sync(() => dialled.push(node)),
            Effect.never
          )
      })
    )
  )
}
