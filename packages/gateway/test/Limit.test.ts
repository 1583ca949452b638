/** The option `limit` through a gateway. */
import { Client, CloudNode, Query, Service, TooManyCalls, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Context, Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { bearer, byToken, startGateway, test } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
const options = {
  user: Me.optional,
  success: Schema.Int,
  limit: { calls: 1, per: "1 hour" }
} as const
class Ask extends Service.make("Ask", { ...options, http: "GET /ask" }) {}
class Items extends Service.make("Items", { ...options, stream: true }) {}
class Look extends Query.make("Look", options) {}
const one = () => Effect.succeed(1)
const services = RpcGroup.make(Ask, Items, Look)

const start = Effect.gen(function* () {
  const node = CloudNode.layer(services, { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([Ask.toLayer(one), Items.toLayer(() => Stream.make(1)), Look.toLayer(one)])
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return { client, ...(yield* startGateway(client, { ...byToken, services, collections: [] })) }
})

test("[RT6] beyond a limit the status is 429 with Retry-After, and a page gets TooManyCalls", function* () {
  const { connect, send } = yield* start

  // The gateway does not count a call of a page a second time.
  const page = yield* Effect.provideService(Client, Client, yield* connect("ada"))
  const attempts: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
    page.call(Ask, undefined),
    Stream.runHead(page.stream(Items, undefined)),
    Stream.runHead(page.live(Look, undefined))
  ]
  for (const attempt of attempts) {
    const error = yield* Effect.andThen(attempt, Effect.flip(attempt))
    assert.instanceOf(error, TooManyCalls)
    assert.isAbove(error.retryAfterMs, 3_000_000)
  }

  const { paths } = (yield* send("GET /openapi.json")).json
  for (const route of ["GET /ask", "POST /call/Items", "GET /live/Look"]) {
    const { headers, json, status } = yield* send(route, undefined, bearer("ada"))
    assert.deepEqual([status, json.code], [429, "TooManyCalls"], route)
    assert.closeTo(Number(headers["retry-after"]), 3300, 300)
    const [method, path] = route.split(" ")
    assert.property(paths[path!][method!.toLowerCase()].responses[429].headers, "Retry-After")
  }
  const askAs = (headers = {}) =>
    Effect.map(send("GET /ask", undefined, headers), ({ status }) => status)
  assert.deepEqual([yield* askAs(bearer("bob")), yield* askAs(), yield* askAs()], [200, 200, 429])
})

const from = (address: string) => ({ "x-forwarded-for": address })

test("[RT14] [GW61] without by, each guest has a count, also behind a proxy on this machine", function* () {
  const { send } = yield* start
  const callers = [from("192.0.2.1"), from("192.0.2.1"), from("192.0.2.2"), bearer("192.0.2.1")]
  const replies = yield* Effect.forEach(callers, (headers) => send("GET /ask", undefined, headers))
  assert.deepEqual(
    replies.map(({ status }) => status),
    [200, 429, 200, 200]
  )
})

test("[GW81] a public gateway exposes a limit without a user only if it has by", function* () {
  const { client } = yield* start
  const Shared = Service.make("Shared", { limit: options.limit })
  for (const login of [byToken, { authenticate: "anyone" } as const]) {
    const starting = startGateway(client, { ...login, services: [Shared] })
    assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(starting))), 'by: "address"')
  }
  yield* startGateway(client, { services: [Shared] })
  const Named = Service.make("Named", { limit: { ...options.limit, by: () => "all" } })
  yield* startGateway(client, { ...byToken, services: [Named] })
})
