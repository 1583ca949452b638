import { SessionExpired, TooManyUnacknowledged } from "@distri/store/command/Refusal"
import { assert, it } from "@effect/vitest"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { UnknownOutcome } from "@distri/rpc/calls/CallError"
import { makeRunCall, resolveUnknownOutcome } from "@distri/rpc/calls/call"
import { Halt } from "@distri/rpc/base/Halt"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Placement } from "@distri/rpc/nodes/Placement"
import type { ClientConnection } from "@distri/rpc/wire/ClientConnection"
import { NotReady, Overloaded } from "@distri/rpc/request/RpcError"
import { rawCall, connectionTo, losing, refusing } from "./connections.ts"

const lost = new UnknownOutcome({ service: "Execute", node: "a" })
const noLeader = new Unavailable({ reason: "NoLeader" })

it("[CL15] the outcome of a write stays unknown if another node rejects its retry", () => {
  const full = new Overloaded({ retryAfterMs: 50, reason: "log" })
  const expired = new SessionExpired({ session: "s" })
  const unacknowledged = new TooManyUnacknowledged({ session: "s", max: 1024 })
  for (const error of [noLeader, full, expired, unacknowledged]) {
    assert.strictEqual(resolveUnknownOutcome("Execute", lost, error), lost)
    assert.strictEqual(resolveUnknownOutcome("Execute", undefined, error), error)
  }
})

it("[CL15] reports the write's own error even after an attempt with an unknown outcome", () => {
  const mismatch = { _tag: "RevisionMismatch" }
  assert.strictEqual(resolveUnknownOutcome("Execute", lost, mismatch), mismatch)
  assert.strictEqual(resolveUnknownOutcome("Thumbnail", lost, noLeader), noLeader)
})

const handedBack = (started: boolean) =>
  refusing(new NotReady({ node: "a", state: "no leader", ...(started && { started }) }))

it.effect.each([
  ["was lost", losing(true), "UnknownOutcome"],
  ["handed it back when it had begun", handedBack(true), "UnknownOutcome"],
  ["handed it back before", handedBack(false), undefined]
] as const)(
  "[CL9] [CL15] a reply reports whether a node that %s may have run the call",
  ([, end, unknownOutcome]) =>
    Effect.gen(function* () {
      const answer = yield* call("Execute").pipe(
        Effect.provide(nodes(connectionTo("a", end), connectionTo("b")))
      )
      assert.strictEqual(answer.unknownOutcome?._tag, unknownOutcome)
      if (unknownOutcome !== undefined)
        assert.deepInclude(answer.unknownOutcome, { node: "node-a", idempotencyKey: "k" })
    })
)

it.effect("[CL15] if two nodes were lost during a call, the error names both", () =>
  Effect.gen(function* () {
    const ends = ["a", "b", "c"].map((name) => connectionTo(name, losing(true)))
    const error = yield* Effect.flip(call("Thumbnail")).pipe(Effect.provide(nodes(...ends)))
    assert.deepInclude(error, { _tag: "UnknownOutcome", before: "node-a", node: "node-b" })
    assert.include(error.message, "first node-a, then node-b was lost")
  })
)

/** Calls the service and returns the raw reply. */
const call = Effect.fnUntraced(function* (service: string) {
  const runCall = yield* makeRunCall
  const form = {
    target: { service, mode: "bytes" },
    codecs: { decode: Effect.succeed },
    body: new Uint8Array()
  } as const
  const answering = rawCall(
    runCall,
    { request: form, countsTowardLimits: true, repeat: "keyed" },
    { idempotencyKey: "k" }
  )
  const answer = yield* Effect.forkChild(answering)
  yield* TestClock.adjust("1 millis")
  return yield* Fiber.join(answer)
}, Effect.scoped)

/** Fake connections, and a Placement that picks the first untried one. */
const nodes = (...connections: ReadonlyArray<ClientConnection>) =>
  Layer.mergeAll(
    NodeTable.layer,
    SecureRandom.layerWebCrypto,
    Layer.mock(ConnectionPool, {
      connected: () => new Map(connections.map((connection) => [connection.node, connection])),
      nodeAt: () => undefined,
      resetBackoff: () => {}
    }),
    Layer.mock(Placement, {
      pickNow: () => undefined,
      pick: (_, { exclude = new Set() }) =>
        Effect.succeed({
          node: connections.find(({ node }) => !exclude.has(node))!.node,
          done: () => {}
        })
    })
  ).pipe(Layer.provide(Halt.layer))
