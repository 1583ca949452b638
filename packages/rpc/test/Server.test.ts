import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { Load } from "../src/base/Load.ts"
import { Halt } from "../src/base/Halt.ts"
import { defaultLimits } from "../src/admission/pure/Admission.ts"
import * as Service from "../src/service/Service.ts"
import { ServiceLimits, Server } from "../src/server/Server.ts"

class One extends Service.make("One", { payload: Schema.Uint8Array, concurrency: 1 }) {}

it.effect("[CL8] a request that is cancelled just before it starts frees its slot", () =>
  Effect.gen(function* () {
    const gate = Deferred.makeUnsafe<void>()
    const handled = One.toLayer((data) => (data.length > 0 ? Deferred.await(gate) : Exit.void))
    const context = yield* Layer.build(
      Server.layer(RpcGroup.make(One), "a").pipe(
        Layer.provide([handled, Halt.layer, Load.layerNoop, SecureRandom.layerWebCrypto])
      )
    )
    yield* Effect.gen(function* () {
      const server = yield* Server
      yield* server.open
      const answered: Array<string> = []
      const ask = (name: string, size: number, then = () => {}) => {
        const identity = { _tag: "Anonymous" } as const
        const caller = { connection: 1, identity, isLocal: true }
        const target = { service: "One", mode: "bytes" } as const
        const head = {
          target,
          size,
          remainingMs: 1e4,
          log: "",
          seen: 0,
          idempotencyKey: undefined
        }
        const taken = server.admit(caller, head, () => {
          answered.push(name)
          then()
          return undefined
        })
        assert.isTrue("id" in taken)
        const { id } = taken as { readonly id: number }
        server.start(id, new Uint8Array(size))
        return id
      }
      ask("first", 1)
      // The reply to this request cancels the next request.
      ask("second", 0, () => server.cancel(third))
      const third = ask("third", 0)
      ask("fourth", 0)
      yield* Deferred.succeed(gate, undefined)
      yield* Effect.yieldNow
      assert.include(answered, "fourth")
      assert.strictEqual(server.requestStats().running, 0)
    }).pipe(Effect.provide(context))
  }).pipe(Effect.scoped)
)

class Page extends Service.make("Page", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array,
  access: "database",
  repeat: "read"
}) {}

it.effect(
  "[LI7] clients that do not read replies use bounded memory, and block no other client",
  () => {
    const gate = Deferred.makeUnsafe<void>()
    const ServerLayer = Server.layer(RpcGroup.make(Page), "a").pipe(
      Layer.provide(Page.toLayer(() => Effect.as(Deferred.await(gate), new Uint8Array(100)))),
      Layer.provide([Halt.layer, Load.layerNoop, SecureRandom.layerWebCrypto]),
      Layer.provide(Layer.succeed(ServiceLimits, { ...defaultLimits, heldBytesMax: 1000 }))
    )
    return Effect.gen(function* () {
      const server = yield* Server
      yield* server.open
      const ends = [0, 1, 2, 3].map(() => Deferred.makeUnsafe<void>())
      const pages = [0, 0, 0, 0]
      /** Only connection 0 reads its answers. */
      const ask = (connection: number, size: number) => {
        const disconnect = Effect.asVoid(Deferred.succeed(ends[connection]!, undefined))
        const taken = server.admit(
          { connection, disconnect, identity: { _tag: "Anonymous" }, isLocal: true },
          {
            target: { service: "Page", mode: "bytes" },
            size,
            remainingMs: 1e4,
            log: "",
            seen: 0,
            idempotencyKey: undefined
          },
          ({ outcome }) => {
            if (outcome !== "refused") pages[connection]!++
            return connection === 0 ? undefined : Deferred.await(ends[connection]!)
          }
        )
        if ("id" in taken) server.start(taken.id, new Uint8Array(size))
        return "id" in taken
      }
      for (const connection of [1, 2, 3]) for (let nth = 0; nth < 20; nth++) ask(connection, 1)
      yield* Deferred.succeed(gate, undefined)
      yield* TestClock.adjust("2 seconds")
      assert.isTrue(ask(0, 1))
      assert.isFalse(ask(0, 500))
      yield* TestClock.adjust("50 millis")
      assert.deepStrictEqual(ends.map(Deferred.isDoneUnsafe), [false, true, true, true])
      assert.deepStrictEqual(pages, [1, 16, 0, 0])
      assert.isTrue(ask(0, 500))
    }).pipe(Effect.provide(ServerLayer))
  }
)

it.effect.each([
  { readMs: 0, pauses: 0 },
  { readMs: 25, pauses: 5 }
])("[LI38] a server of 40 services pauses $pauses times as it starts", ({ pauses, readMs }) =>
  Effect.gen(function* () {
    const services = Array.from({ length: 40 }, (_, n) => Service.make(`Service${n}`, {}))
    const handlers = services.map((service) => service.toLayer(() => Exit.void))
    const dependencies = yield* Layer.build(
      Layer.mergeAll(Halt.layer, Load.layerNoop, SecureRandom.layerWebCrypto, ...handlers)
    )
    // Each read of the clock stands for the time that the services before it have taken.
    let reads = 0
    const clock = Object.create(yield* Clock.Clock, {
      monotonicTimeNanosUnsafe: { value: () => BigInt(++reads * readMs * 1e6) }
    })
    const starting = yield* Layer.build(Server.layer(RpcGroup.make(...services), "a")).pipe(
      Effect.provideService(Clock.Clock, clock),
      Effect.provideContext(dependencies),
      Effect.forkChild({ startImmediately: true })
    )
    const readsAtPauses = new Set<number>()
    while (starting.pollUnsafe() === undefined) {
      readsAtPauses.add(reads)
      yield* Effect.yieldNow
    }
    assert.isTrue(Exit.isSuccess(starting.pollUnsafe()!))
    assert.strictEqual(readsAtPauses.size, pauses)
  })
)
