import { assert, it } from "@effect/vitest"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { makeRunCall } from "@distri/rpc/calls/call"
import type { Reply, RequestLost } from "@distri/rpc/wire/ClientConnection"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { NoNodeAvailable, Placement } from "@distri/rpc/nodes/Placement"
import { Halt } from "@distri/rpc/base/Halt"
import { NotReady, Overloaded } from "@distri/rpc/request/RpcError"
import { Address } from "@distri/rpc/transport/Address"
import { rawCall, connectionTo, losing, refusing } from "./connections.ts"

const form = {
  target: { service: "Read", mode: "bytes" },
  codecs: { decode: Effect.succeed },
  body: new Uint8Array()
} as const
const full = refusing(new Overloaded({ retryAfterMs: 100, reason: "queue" }))
const behind = refusing(new NotReady({ node: "b", state: "catchingUp" }))

it.effect.each([
  ["was refused by all", [full, behind], false],
  ["never left, and was refused", [losing(false), full], false],
  ["was lost, and then refused", [losing(true), full, behind], true],
  ["is still at a node", [full, Effect.never], true]
] as const)(
  "[CL9] at its deadline, a call that %s reports whether it may have started",
  ([, ends, started]) =>
    Effect.gen(function* () {
      const runCall = yield* makeRunCall
      const call = rawCall(
        runCall,
        { request: form, countsTowardLimits: true, repeat: "read" },
        { timeout: "1 second" }
      )
      const late = yield* Effect.forkChild(Effect.flip(call))
      // A call that was sent waits a little longer, for the node's own timeout reply.
      yield* TestClock.adjust("1100 millis")
      assert.deepInclude(yield* Fiber.join(late), { _tag: "DeadlineExceeded", started })
    }).pipe(Effect.provide(nodes(ends)))
)

it.effect.each([
  [false, "CloudUnreachable"],
  [true, "UnknownOutcome"]
] as const)(
  "[CL9] a call that loses its chosen node has an unknown outcome only if it was sent: %j",
  ([isSent, tag]) =>
    Effect.gen(function* () {
      const spec = { request: form, countsTowardLimits: true, repeat: "once" } as const
      const call = rawCall(yield* makeRunCall, spec, { node: Address.make("127.0.0.1:7401") })
      assert.strictEqual((yield* Effect.flip(call))._tag, tag)
    }).pipe(Effect.provide(nodes([losing(isSent)])))
)

/** One node per scripted attempt, plus one that is slow to accept a dial. */
const nodes = (ends: ReadonlyArray<Effect.Effect<Reply, RequestLost>>) => {
  const connections = new Map(
    ends.map((end, at) => {
      const connection = connectionTo(`${at}`, end)
      return [connection.node, connection]
    })
  )
  return Layer.mergeAll(
    NodeTable.layer,
    SecureRandom.layerWebCrypto,
    Layer.mock(ConnectionPool, {
      connected: () => connections,
      connect: () => Effect.succeed([...connections.values()][0]!),
      nodeAt: () => undefined,
      resetBackoff: () => {},
      connectToAnother: () => Effect.never
    }),
    Layer.mock(Placement, {
      pickNow: () => undefined,
      pick: (service, { exclude = new Set() }) => {
        const node = [...connections.keys()].find((node) => !exclude.has(node))
        return node === undefined
          ? Effect.fail(new NoNodeAvailable({ service, tried: [] }))
          : Effect.succeed({ node, done: () => {} })
      }
    })
  ).pipe(Layer.provide(Halt.layer))
}
