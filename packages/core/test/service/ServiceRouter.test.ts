import { assert, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { Load } from "../../src/cloud/Load.ts"
import { Halt } from "../../src/Halt.ts"
import * as Service from "../../src/service/Service.ts"
import { ServiceRouter } from "../../src/service/ServiceRouter.ts"

class One extends Service.make("One", { payload: Schema.Uint8Array, concurrency: 1 }) {}

it.effect(
  "[CL8] a request that is cancelled while its turn comes leaves its place to the next",
  () =>
    Effect.gen(function* () {
      const gate = Deferred.makeUnsafe<void>()
      const handled = One.toLayer((data) => (data.length > 0 ? Deferred.await(gate) : Exit.void))
      const context = yield* Layer.build(
        ServiceRouter.layer(RpcGroup.make(One), "a").pipe(
          Layer.provide([handled, Halt.layer, Load.layerNoop, SecureRandom.layerWebCrypto])
        )
      )
      yield* Effect.gen(function* () {
        const router = yield* ServiceRouter
        yield* router.open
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
          const taken = router.arrive(caller, head, () => {
            answered.push(name)
            then()
            return undefined
          })
          assert.isTrue("id" in taken)
          const { id } = taken as { readonly id: number }
          router.start(id, new Uint8Array(size))
          return id
        }
        ask("first", 1)
        // Its answer makes the caller give up the next one.
        ask("second", 0, () => router.cancel(third))
        const third = ask("third", 0)
        ask("fourth", 0)
        yield* Deferred.succeed(gate, undefined)
        yield* Effect.yieldNow
        assert.include(answered, "fourth")
        assert.strictEqual(router.standing().running, 0)
      }).pipe(Effect.provide(context))
    }).pipe(Effect.scoped)
)
