/** Tests acknowledgements after writes of unknown outcome. */
import { assert, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as WriteSession from "../src/caller/writeSession.ts"
import { Ambiguous } from "@distri/log/protocol/ReplicatedLog"

const makeSession = () => {
  const session = WriteSession.make(() => Effect.succeed("session"))
  return <A, E extends { readonly _tag: string } = never>(
    send: (ticket: WriteSession.Ticket | undefined) => Effect.Effect<A, E>
  ) => session("1 minute", send)
}

const inDoubt = Effect.fail(new Ambiguous({ id: "?" }))

it.effect("[DB18] one unknown outcome does not fill the session with results", () =>
  Effect.gen(function* () {
    const run = makeSession()
    yield* Effect.flip(run(() => inDoubt))
    const acks: Array<number | undefined> = []
    const write = run((ticket) => Effect.sync(() => void acks.push(ticket?.ack)))
    yield* Effect.repeat(write, { times: 1000 })
    // Its result is kept through numbers 2 to 1,000, and acknowledged by the next write.
    assert.strictEqual(acks[998], 0)
    assert.strictEqual(acks[999], 1000)
    assert.strictEqual(acks[1000], 1001)
  })
)

it.effect("[ST7] with several unknown outcomes, the lowest number stays unacknowledged", () =>
  Effect.gen(function* () {
    const run = makeSession()
    const first = yield* Deferred.make<void>()
    const slow = yield* Effect.forkChild(
      Effect.flip(run(() => Effect.andThen(Deferred.await(first), inDoubt))),
      { startImmediately: true }
    )
    yield* Effect.flip(run(() => inDoubt))
    yield* Deferred.succeed(first, undefined)
    yield* Fiber.join(slow)
    const ticket = yield* run((ticket) => Effect.succeed(ticket))
    assert.deepStrictEqual(ticket, { session: "session", seq: 3, ack: 0 })
  })
)

it.effect("[ST7] all writes in flight on a broken connection can be retried", () =>
  Effect.gen(function* () {
    const run = makeSession()
    const broken = yield* Deferred.make<void>()
    const writes = yield* Effect.forEach(Array.from({ length: 900 }), () =>
      Effect.forkChild(Effect.flip(run(() => Effect.andThen(Deferred.await(broken), inDoubt))), {
        startImmediately: true
      })
    )
    yield* Deferred.succeed(broken, undefined)
    yield* Fiber.awaitAll(writes)
    const ticket = yield* run((ticket) => Effect.succeed(ticket))
    assert.deepStrictEqual(ticket, { session: "session", seq: 901, ack: 0 })
  })
)
