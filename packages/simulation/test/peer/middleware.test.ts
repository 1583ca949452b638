import { CurrentRequest, Query, Service, User } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit, Schema } from "effect"
import { RpcClient, RpcGroup, RpcMiddleware } from "effect/rpc"
import { join, story } from "./story.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), { trust: ["ben"] }) {}
class Polite extends RpcMiddleware.Service<Polite>()("Polite", { error: Schema.String }) {}
const options = { success: Schema.String, middleware: [Polite] }
class Claimed extends Service.make("Claimed", options) {}

it.effect("[FN12] a peer runs middleware, with the headers of the call, and is sent no user", () =>
  story(function* () {
    const ana = yield* join("ana", { services: RpcGroup.make(Claimed) }).pipe(
      Effect.provide(Claimed.toLayer(() => CurrentRequest.useSync(({ user = "none" }) => user))),
      Effect.provideService(Polite, (effect, { headers }) =>
        headers["please"] === undefined ? Effect.fail("say please") : effect
      )
    )
    const ben = yield* join("ben")
    const call = ben.call(ana.id, Service.make("Claimed", { ...options, user: Me }), undefined)
    assert.equal(yield* Effect.flip(call), "say please")
    assert.equal(
      yield* call.pipe(RpcClient.withHeaders({ please: "" }), Me.as({ id: "x" })),
      "none"
    )
  })
)

it.effect(
  "[FN11] [OP1] a peer offers no service that needs a user, no query, and none that a node would refuse",
  () =>
    story(function* () {
      yield* join("ben")
      for (const [service, words] of [
        [Service.make("Mine", { user: Me }), "no peer may vouch"],
        [Service.make("Open", { access: "nodes" as never }), 'has access "nodes"'],
        [Service.make("Stuck", { concurrency: 0 }), "none of its calls would start"],
        [Query.make("Feed"), "a peer has no database"]
      ] as const) {
        const exit = yield* Effect.exit(
          join<never>("ana", { services: RpcGroup.make(service as never) })
        )
        assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", words)
      }
    })
)
