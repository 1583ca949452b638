/** The address of a visitor, and the limits that count by it. */
import { Client, CloudNode, Mutation, Query, Service } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema, Stream } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { RpcClient, RpcGroup } from "effect/rpc"
import { TrustProxy } from "../src/Http.ts"
import { Gateway, type GatewayOptions } from "../src/index.ts"
import { makeFinder } from "../src/http/visitors.ts"
import { startGateway, test, testBoth } from "./support.ts"

const limit = { calls: 1, per: "1 hour", by: "address" } as const
const options = { success: Schema.Int, limit }
class Ask extends Mutation.make("Ask", { ...options, http: "POST /ask" }) {}
class Items extends Service.make("Items", { ...options, stream: true }) {}
class Look extends Query.make("Look", options) {}
class Keep extends Service.make("Keep", { ...options, payload: Service.file() }) {}
const services = RpcGroup.make(Ask, Items, Look, Keep)
const one = () => Effect.succeed(1)

const startNode = Effect.gen(function* () {
  const node = CloudNode.layer(services, { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([Ask.toLayer(one), Look.toLayer(one), Keep.toLayer(one)]),
    Layer.provide(Items.toLayer(() => Stream.make(1)))
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  return Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
})

const anyone = { authenticate: "anyone" } as const
const via = (chain: string) => ({ "x-forwarded-for": chain })
const claim = (address: string) => ({ ...via(address), "distri-address": address })

testBoth("[GW60] each visitor behind a proxy has a count, on each kind of route", function* (how) {
  const client = yield* startNode
  const own = Effect.map(Effect.isSuccess(client.call(Ask, undefined)), (isAdmitted) =>
    HttpServerResponse.empty({ status: isAdmitted ? 200 : 429 })
  )
  const routes = HttpRouter.add("POST", "/own", own)
  const { open, send } = yield* startGateway(client, {
    ...how,
    ...anyone,
    services,
    routes,
    trustProxy: 1
  })
  const lines = [
    "POST /ask",
    "POST /call/Ask",
    "POST /own",
    "POST /call/Items",
    "POST /call/Keep",
    "GET /live/Look"
  ]
  for (const [at, line] of lines.entries()) {
    const body = line.endsWith("Keep") ? "a file" : ""
    const statuses = yield* Effect.forEach([1, 1, 2], (visitor, attempt) => {
      const chosen = `192.0.2.${attempt}`
      const headers = { ...claim(chosen), ...via(`${chosen}, 203.0.113.${visitor}${at}`) }
      return Effect.scoped(Effect.map(open(line, body, headers), ({ statusCode }) => statusCode))
    })
    assert.deepEqual(statuses, [200, 429, 200], line)
  }
  assert.notInclude((yield* send("GET /openapi.json")).text, "distri-address")
})

test("[GW60] a WebSocket and HTTP share a count, and neither can name another address", function* () {
  const forwardHeaders = ["distri-address", "x-forwarded-for"]
  const { connect, refuses } = yield* startGateway(yield* startNode, {
    ...anyone,
    services,
    forwardHeaders,
    trustProxy: 0
  })
  const page = yield* Effect.provideService(Client, Client, yield* connect())
  const attempts: Record<string, Effect.Effect<unknown, unknown>> = {
    "POST /ask": page.call(Ask, undefined),
    "POST /call/Items": Stream.runHead(page.stream(Items, undefined)),
    "GET /live/Look": Stream.runHead(page.live(Look, undefined))
  }
  for (const [line, attempt] of Object.entries(attempts)) {
    yield* attempt
    const error = yield* Effect.flip(RpcClient.withHeaders(attempt, claim("192.0.2.1")))
    assert.propertyVal(error, "_tag", "TooManyCalls")
    yield* refuses(429, "TooManyCalls", line, "", claim("192.0.2.2"))
  }
})

test("[GW60] a form from another site counts for its visitor too", function* () {
  const { refuses, send } = yield* startGateway(yield* startNode, {
    services,
    crossSiteForms: ["/ask"]
  })
  assert.equal((yield* send("POST /ask")).status, 200)
  yield* refuses(429, "TooManyCalls", "POST /ask", "", { origin: "https://example.com" })
})

const mount = Effect.fnUntraced(function* (client: Client["Service"], given?: GatewayOptions) {
  const logged: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])
  const { fetchFrom } = yield* Gateway.handler({ services, authenticate: "anyone", ...given }).pipe(
    Effect.provide([Layer.succeed(Client, client), logger])
  )
  const ask = (peer: string, headers = {}) =>
    Effect.promise(async () => {
      const request = new Request("http://localhost/ask", { method: "POST", headers })
      return (await fetchFrom(peer, request)).status
    })
  return { ask, logged }
})

test("[GW62] warns once of a proxy that is not declared, by option or by environment", function* () {
  const client = yield* startNode
  const { ask, logged } = yield* mount(client)
  assert.deepEqual([yield* ask("192.0.2.1"), yield* ask("192.0.2.2"), logged], [200, 200, []])
  assert.equal(yield* ask("10.0.0.1", via("192.0.2.3")), 200)
  assert.equal(yield* ask("10.0.0.1", via("192.0.2.4")), 429)
  assert.lengthOf(logged, 1)
  assert.match(logged[0]!, /10\.0\.0\.1.*share one count.*trustProxy/)

  const named = mount(client, { hosts: ["example.com"] })
  const undeclared = yield* named
  yield* undeclared.ask("10.0.0.2")
  assert.include(undeclared.logged[0], "trustProxy")
  const declared = yield* Effect.provideService(named, TrustProxy, ["10.0.0.1"])
  assert.deepEqual([yield* declared.ask("10.0.0.1", via("192.0.2.4")), declared.logged], [200, []])
})

const inside = ["10.0.0.0/8", "fd00::/8"]

it.each<[GatewayOptions["trustProxy"], string | undefined, string, string, string?]>([
  [undefined, "127.0.0.1", "192.0.2.9, 192.0.2.1", "192.0.2.1"],
  [undefined, "::ffff:127.0.0.1", "192.0.2.1", "192.0.2.1"],
  [undefined, "::1", "", "0:0:0:0::/64"],
  [undefined, "10.0.0.1", "192.0.2.1", "10.0.0.1", "trustProxy"],
  [0, "127.0.0.1", "192.0.2.1", "127.0.0.1"],
  [0, "::ffff:192.0.2.1", "192.0.2.9", "192.0.2.1"],
  [0, "fe80::1%eth0", "", "fe80:0:0:0::/64"],
  [1, "10.0.0.1", "192.0.2.9, 192.0.2.1:4711", "192.0.2.1"],
  [1, undefined, "[2001:DB8:0:01::7]:4711", "2001:db8:0:1::/64"],
  [1, "::1", "2001:db8:0:1:a:b:c:d", "2001:db8:0:1::/64"],
  [1, "::1", "0:0:0:0:0:FFFF:c000:201", "192.0.2.1"],
  [1, "::1", "64:ff9b::192.0.2.1", "192.0.2.1"],
  [2, "10.0.0.1", "192.0.2.9,192.0.2.1 , 198.51.100.1", "192.0.2.1"],
  [inside, "::ffff:10.0.0.1", "10.0.0.9, 192.0.2.1, fd00::2, 10.0.0.2", "192.0.2.1"],
  [inside, "10.0.0.1", "10.0.0.2", "10.0.0.2"],
  [inside, "192.0.2.1", "192.0.2.9", "192.0.2.1", "trustProxy"],
  [1, "10.0.0.1", "192.0.2.1, 10.0.0.2", "10.0.0.2", "trustProxy"],
  [1, "127.0.0.1", "192.0.2.9, 127.0.0.1", "127.0.0.1", "nothing is wrong"],
  [2, "10.0.0.1", "192.0.2.1", "192.0.2.1", "fewer proxies"],
  [inside, "10.0.0.1", "", "10.0.0.1", "proxyHeader"],
  [inside, "10.0.0.1", "192.0.2.9, unix:", "unknown", "proxyHeader"],
  [inside, undefined, "192.0.2.9", "unknown", "fetchFrom"]
])(
  "[GW61] [GW62] trusting %j, from %s with '%s' is %s",
  (trustProxy, peer, chain, expected, cure) => {
    const { address, doubt } = makeFinder({ trustProxy })(peer, via(chain))
    assert.equal(address, expected)
    assert.isTrue(cure ? doubt?.includes(cure) : doubt === undefined, doubt)
  }
)

it.each([
  ["Forwarded", `for="192.0.2.9, proto=https;For="[::ffff:192.0.2.1]:_p";by=10.0.0.1`],
  ["X-Real-IP", "192.0.2.1"]
])("[GW61] reads only the header that is named: %s", (proxyHeader, value) => {
  const headers = { ...via("192.0.2.9"), [proxyHeader.toLowerCase()]: value }
  assert.equal(makeFinder({ trustProxy: 1, proxyHeader })("::1", headers).address, "192.0.2.1")
})

it("[GW61] refuses to trust everybody, or what is no address", () => {
  for (const trustProxy of [true, Infinity, -1, "1", ["0.0.0.0/0"], ["10.0.0.0/33"], ["nginx"]])
    assert.throws(
      () => Gateway.mount({ authenticate: "anyone", trustProxy } as never),
      Array.isArray(trustProxy) ? `"${trustProxy}" in the option` : "number of proxies"
    )
})
