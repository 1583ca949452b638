import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { CloudUnreachable, UnknownOutcome } from "@distri/rpc/calls/CallError"
import { CursorElsewhere } from "@distri/database/protocol/DatabaseError"
import { DeadlineExceeded, Draining, NotReady } from "@distri/rpc/request/RpcError"
import * as RemoteDocuments from "../../src/client/database/remoteDocuments.ts"
import type { Call } from "../../src/client/protocol/ClientMembers.ts"
import { address } from "../../../harness/cloud.ts"

const [service, node] = ["ReadCollection", "home"]

it.effect.each([
  [new CloudUnreachable({ service, tried: [] }), "CursorExpired"],
  [new Draining({ node }), "CursorExpired"],
  [new NotReady({ node, state: "starting" }), "CursorExpired"],
  [new UnknownOutcome({ service, node }), "CursorExpired"],
  [new DeadlineExceeded({ service, started: true }), "DeadlineExceeded"]
] as const)(
  "[DB19] if the node of a snapshot fails with %s, the read fails with %s",
  ([answer, expected]) =>
    Effect.gen(function* () {
      const call = ((_service, _payload, { node } = {}) =>
        Effect.fail(
          node === undefined ? new CursorElsewhere({ home: address(7401) }) : answer
        )) as Call
      const { read } = yield* RemoteDocuments.make(call, () => Effect.succeed(true))
      const error = yield* Effect.flip(read({ collection: "a" }, { cursor: "c" }))
      assert.strictEqual(error._tag, expected)
    })
)

it.effect("[DB19] retries a snapshot read if only the connection to its node was lost", () =>
  Effect.gen(function* () {
    const page = { found: [], version: 7 }
    let lost = 1
    const call = ((_service, _payload, { node } = {}) => {
      if (node === undefined) return Effect.fail(new CursorElsewhere({ home: address(7401) }))
      return Effect.suspend(() =>
        lost-- > 0
          ? Effect.fail(new UnknownOutcome({ service, node: "home" }))
          : Effect.succeed(page)
      )
    }) as Call
    const { read } = yield* RemoteDocuments.make(call, () => Effect.succeed(true))
    assert.strictEqual((yield* read({ collection: "a" }, { cursor: "c" })).version, page.version)
  })
)

it.effect("[DB19] all attempts of a snapshot read share its timeout", () =>
  Effect.gen(function* () {
    const timeouts: Array<unknown> = []
    const call = ((_service, _payload, { node, timeout } = {}) => {
      const error =
        node === undefined
          ? new CursorElsewhere({ home: address(7401) })
          : new UnknownOutcome({ service, node })
      const record = Effect.sync(() => timeouts.push(timeout))
      return Effect.andThen(record, Effect.delay(Effect.fail(error), 300))
    }) as Call
    const { read } = yield* RemoteDocuments.make(call, () => Effect.succeed(true))
    const page = read({ collection: "a" }, { cursor: "c", timeout: 1000 })
    const fiber = yield* Effect.forkChild(Effect.flip(page))
    yield* TestClock.adjust(1000)
    yield* Fiber.join(fiber)
    assert.deepStrictEqual(timeouts, [1000, 700, 400])
  })
)

it.effect(
  "[GW13] a cursor that names an unknown address expires, and the address is not dialled",
  () =>
    Effect.gen(function* () {
      const call = ((_service, _payload, { node } = {}) => {
        assert.isUndefined(node)
        return Effect.fail(new CursorElsewhere({ home: address(7401) }))
      }) as Call
      const { read } = yield* RemoteDocuments.make(call, () => Effect.succeed(false))
      const error = yield* Effect.flip(read({ collection: "a" }, { cursor: "c" }))
      assert.strictEqual(error._tag, "CursorExpired")
    })
)
