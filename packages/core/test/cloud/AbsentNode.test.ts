/** Calls during a deploy, while only one node can serve them. */
import { assert, describe } from "@effect/vitest"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Service from "@distri/rpc/service/Service"
import { simulated } from "../../../harness/simulated.ts"
import { Base, NodeServices, startClient, startNode } from "../../../harness/cloud.ts"

const taking = (name: string, field: string) =>
  Service.make(name, {
    payload: Schema.Struct({ [field]: Schema.String }),
    success: Schema.String,
    repeat: "pure"
  })
const Added = taking("Added", "label")
const Changed = taking("Changed", "label")
const Same = taking("Same", "name")
const earlier = [Same, taking("Changed", "name")]
const later = [Same, Added, Changed]

const startRelease = (port: number, services: typeof later) =>
  startNode(port, [7401]).pipe(
    Effect.provideService(NodeServices, RpcGroup.make(...services) as never),
    (start) =>
      services.reduce(
        (all, service) =>
          Effect.provide(
            all,
            service.toLayer(() => Effect.succeed("ok"))
          ),
        start
      )
  )

/** A client of an earlier node, and of a later one that has just stopped. */
const duringRestart = Effect.gen(function* () {
  yield* startRelease(7401, earlier)
  const scope = yield* Scope.make()
  yield* Scope.provide(startRelease(7402, later), scope)
  const client = yield* startClient([7401, 7402])
  yield* client.call(Added, { label: "" })
  yield* Scope.close(scope, Exit.void)
  return (service: typeof Added) =>
    client.call(service, { label: "" }, { timeout: "20 seconds" }).pipe(
      Effect.catch(({ _tag }) => Effect.succeed(_tag)),
      Effect.timed,
      Effect.map(([time, result]) => ({ result, seconds: Math.floor(Duration.toSeconds(time)) }))
    )
})

describe("[CL30] while the only node that can serve a call is absent", () => {
  for (const service of [Added, Changed])
    simulated(`the call of ${service._tag} waits until it is back`, () =>
      Effect.gen(function* () {
        const call = yield* duringRestart
        const waiting = yield* Effect.forkChild(call(service))
        // By then, the client dials the node's address only every 5 s.
        yield* Effect.sleep("10 seconds")
        yield* startRelease(7402, later)
        const { result, seconds } = yield* Fiber.join(waiting)
        assert.strictEqual(result, "ok")
        assert.isBelow(seconds, 12)
      }).pipe(Effect.provide(Base))
    )

  simulated("a call that it could not serve either fails at once", () =>
    Effect.gen(function* () {
      const call = yield* duringRestart
      assert.deepStrictEqual(
        [yield* call(taking("Unknown", "label")), yield* call(taking("Same", "label"))],
        [
          { result: "ServiceNotFound", seconds: 0 },
          { result: "VersionMismatch", seconds: 0 }
        ]
      )
    }).pipe(Effect.provide(Base))
  )

  simulated("a call that it refused while it stopped reaches its fallback", () =>
    Effect.gen(function* () {
      const Own = taking("distri/Later", "label")
      yield* startRelease(7401, earlier)
      const scope = yield* Scope.make()
      yield* Scope.provide(startRelease(7402, [Same, Own]), scope)
      const client = yield* startClient([7401, 7402])
      const call = client.call(Own, { label: "" })
      yield* call
      yield* Effect.forkChild(Scope.close(scope, Exit.void))
      assert.strictEqual((yield* Effect.flip(Effect.forever(call)))._tag, "ServiceNotFound")
    }).pipe(Effect.provide(Base))
  )

  simulated("the waiting ends if it comes back without the service", () =>
    Effect.gen(function* () {
      const call = yield* duringRestart
      const waiting = yield* Effect.forkChild(call(Added))
      yield* Effect.sleep("1 second")
      yield* startRelease(7402, earlier)
      const { result, seconds } = yield* Fiber.join(waiting)
      assert.strictEqual(result, "ServiceNotFound")
      assert.isBelow(seconds, 10)
    }).pipe(Effect.provide(Base))
  )
})
