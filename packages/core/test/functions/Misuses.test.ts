/** The misuses of queries, mutations, users and middleware that do not compile. */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import {
  Client,
  CloudNode,
  Database,
  Mutation,
  Query,
  Service,
  Topic,
  User
} from "../../src/index.ts"
import { Denied, items } from "./mutations.ts"

const { Int, String: Text } = Schema

class Me extends User.make("Me", Schema.Struct({ id: Text }), { trust: ["gateway"] }) {}
class Tenant extends Context.Service<Tenant, string>()("Tenant") {}
class Tenancy extends RpcMiddleware.Service<Tenancy, { provides: Tenant }>()("Tenancy") {}

const text = { payload: Text, success: Text }
class Where extends Service.make("Where", { success: Text, middleware: [Tenancy] }) {}
class Take extends Mutation.make("Take", { payload: Text, success: Int, user: Me }) {}
class Claim extends Mutation.make("Claim", text) {}
class Guarded extends Query.make("Guarded", {
  payload: Text,
  success: Schema.Array(Text),
  user: Me
}) {}
class Odd extends Query.make("Odd", text) {}

const complete = (layer: Layer.Layer<never>) => layer
const myId = () => Me.useSync(({ id }) => [id])

it("the types keep a handler inside its transaction", () => {
  complete(Take.toLayer((id) => Me.use((me) => Effect.as(items.delete(me.id + id), 1))))
  // @ts-expect-error A query does not write.
  complete(Odd.toLayer((id) => Effect.as(Effect.orDie(items.delete(id)), id)))
  // @ts-expect-error It would miss changes.
  complete(Odd.toLayer((id) => Effect.as(Database, id)))
  // @ts-expect-error A mutation may run twice, so it makes no calls.
  Layer.mergeAll(Claim.toLayer((id) => Effect.as(Client, id)))
  // @ts-expect-error The error is not declared.
  Claim.toLayer(() => new Denied())
  // @ts-expect-error The result has another type.
  Claim.toLayer(() => Effect.succeed(1))
  // @ts-expect-error The shared handler does not know the user.
  complete(Guarded.toLayer(myId, myId))
  // @ts-expect-error The service declares no user, so none is provided.
  complete(Claim.toLayer(() => Me.useSync(({ id }) => id)))
  // @ts-expect-error Only a query can be live.
  Client.useSync((client) => client.live(Claim, ""))
  const node = CloudNode.layer(RpcGroup.make(Where), { listen: "" })
  const needsMiddleware: Tenancy extends Layer.Services<typeof node> ? true : false = true
  assert.isTrue(needsMiddleware)
})

const echo = (id: string) => Effect.succeed(id)
const isMember = (id: string) => Effect.map(items.get(id), Option.isSome)

/** A guard or a consumer that ends with `value` for a stranger. */
const returning = <const A>(value: A) =>
  function* (id: string) {
    return (yield* isMember(id)) ? undefined : value
  }

it("[SE15] [SE16] the types refuse a guard or a consumer that returns what it should yield", () => {
  class Ids extends Topic.make("Ids", Text) {}
  // @ts-expect-error The error is not raised.
  Odd.toLayer(returning(new Denied()), echo)
  // @ts-expect-error
  Odd.toLayer(returning(new Error("no")), echo)
  // @ts-expect-error The check does not run.
  Odd.toLayer(returning(isMember("a")), echo)
  // @ts-expect-error
  Odd.toLayer(returning(Promise.resolve(false)), echo)
  // @ts-expect-error
  Odd.toLayer(returning(returning(1)("a")), echo)
  // @ts-expect-error
  Ids.consume("a", returning(new Denied()))
  // @ts-expect-error
  Ids.consume("a", returning(items.delete("a")))

  complete(Odd.toLayer(isMember, echo))
  complete(Odd.toLayer(returning(false), echo))
  complete(Odd.toLayer(returning(Option.none()), echo))
  complete(Odd.toLayer((id) => items.get(id), echo))
  complete(Odd.toLayer((id) => items.getOrFail(id), echo))
  complete(Odd.toLayer(returning({ name: "like", message: "an error" }), echo))
  complete(Odd.toLayer(returning<unknown>(1), echo))
  complete(Odd.toLayer(returning<any>(1), echo))
  assert.isTrue(Layer.isLayer(Ids.consume("a", returning(Effect.void))))
})
