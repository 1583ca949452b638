/** A node in memory behind a gateway on a real port, and plain HTTP clients for it. */
import {
  Client,
  CloudNode,
  Collection,
  CurrentRequest,
  Load,
  MemoryTransport,
  Service,
  timeLeft
} from "@distri/core"
import { assert, it } from "@effect/vitest"
import { getRequestListener } from "@hono/node-server"
import {
  Clock,
  Context,
  Duration,
  Effect,
  Exit,
  Latch,
  Layer,
  Logger,
  Metric,
  Schedule,
  Schema,
  Scope,
  Stream
} from "effect"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type { HttpRouter } from "effect/http/HttpRouter"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Hono } from "hono"
import * as http from "node:http"
import * as net from "node:net"
import { createInterface } from "node:readline"
import { buffer } from "node:stream/consumers"
import * as GatewayClient from "../src/GatewayClient.ts"
import { Gateway, type GatewayOptions, type User } from "../src/index.ts"

export class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", { item: Schema.String }) {}
/** Has the tag of a built-in error. */
class Unpaid extends Schema.TaggedError<Unpaid>()(
  "Overloaded",
  { message: Schema.String },
  { httpApiStatus: 402 }
) {}

export class Buy extends Service.make("Buy", {
  payload: Schema.Struct({ item: Schema.String }),
  success: Schema.Struct({ item: Schema.String, at: Schema.Date }),
  error: Schema.Union([SoldOut, Unpaid])
}) {}
export class Echo extends Service.make("Echo", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array
}) {}
export class Inspect extends Service.make("Inspect", {
  success: Schema.Struct({ key: Schema.String, leftMs: Schema.Number }),
  repeat: "keyed"
}) {}
export class Hold extends Service.make("Hold") {}
export class Count extends Service.make("Count", {
  payload: Schema.Int,
  success: Schema.Int,
  error: SoldOut,
  stream: true
}) {}
export class Flood extends Service.make("Flood", { success: Schema.Uint8Array, stream: true }) {}
export class Sum extends Service.make("Sum", {
  payload: Service.input(Schema.Int),
  success: Schema.Int
}) {}
export class Hidden extends Service.make("Hidden") {}
/** Exposed by the gateway, but not offered by the node. */
export class Absent extends Service.make("Absent") {}

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    text: Schema.String,
    stars: Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(0))),
    due: Schema.optionalKey(Schema.Date),
    icon: Schema.optionalKey(Schema.Uint8Array),
    logo: Schema.optionalKey(Schema.Uint8Array),
    files: Schema.optionalKey(Schema.Array(Schema.Struct({ data: Schema.Uint8Array })))
  }),
  open: true
}) {}
export class Secrets extends Collection.make("secrets", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

const Exposed = RpcGroup.make(Buy, Echo, Inspect, Hold, Count, Flood, Sum)
const Offered = Exposed.add(Hidden)

/** `running` counts the handlers of `Hold` and `Flood`. `gate` lets `Hold` return. */
const makeHandlers = () => {
  const state = { running: 0, gate: Latch.makeUnsafe(false) }
  const counted = Effect.acquireRelease(
    Effect.sync(() => state.running++),
    () => Effect.sync(() => state.running--)
  )
  const layer = Offered.toLayer({
    Buy: ({ item }) => {
      if (item === "lamp") return Effect.fail(new SoldOut({ item }))
      if (item === "gold") return Effect.fail(new Unpaid({ message: "pay first" }))
      return item === "bug"
        ? Effect.die("a secret cause")
        : Effect.succeed({ item, at: new Date(0) })
    },
    Echo: (bytes) => Effect.succeed(bytes),
    Inspect: () =>
      Effect.zipWith(CurrentRequest, timeLeft, ({ idempotencyKey = "" }, left) => ({
        key: idempotencyKey,
        leftMs: Duration.toMillis(left)
      })),
    Hold: () => Effect.andThen(counted, state.gate.await),
    Count: (to) =>
      Stream.concat(
        Stream.range(1, to),
        to === 2 ? Stream.empty : Stream.fail(new SoldOut({ item: "numbers" }))
      ),
    Flood: () =>
      Stream.unwrap(Effect.as(counted, Stream.forever(Stream.make(new Uint8Array(200_000))))),
    Sum: (numbers) => Stream.runSum(numbers),
    Hidden: () => Effect.void
  })
  return { state, layer }
}

export const Platform = Layer.mergeAll(
  MemoryTransport.layer,
  Load.layerNoop,
  SecureRandom.layerWebCrypto,
  Logger.layer([]),
  Layer.sync(Metric.MetricRegistry, () => new Map())
)

export const test = (
  name: string,
  body: () => Generator<
    Effect.Effect<unknown, unknown, Scope.Scope | Layer.Success<typeof Platform>>,
    void,
    never
  >
) => it.live(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Platform)))

/** The token, or the cookie `user`, is the user's id. */
export const byToken: GatewayOptions = {
  authenticate: ({ cookies, token = cookies["user"] }) =>
    Effect.succeed(token ? { id: token } : undefined)
}

export const startNode = Effect.gen(function* () {
  const { layer, state } = makeHandlers()
  const Node = CloudNode.layer(Offered, { listen: "127.0.0.1:0", collections: [Notes, Secrets] })
  const { address } = Context.get(yield* Layer.build(Layer.provide(Node, layer)), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return { client, handlers: state }
})

type Wait = `${number} ${Duration.Unit}`

/** The gateway's waits of the lengths in `shorten` take 10 ms. Those of `hold.time` last until `hold.until`. */
type Options = GatewayOptions<User, never, never, HttpRouter> & {
  /** Mounts the gateway in Hono. */
  readonly isMounted?: boolean
  readonly shorten?: Wait | ReadonlyArray<Wait>
  readonly hold?: { readonly time: Duration.Input; readonly until: Effect.Effect<void> }
}

export const startGateway = Effect.fnUntraced(function* (
  client: Client["Service"],
  { hold, isMounted, shorten = [], ...options }: Options = {}
) {
  const real = yield* Clock.Clock
  const shortened = [shorten].flat().map((time) => Duration.toMillis(time))
  const clock: Clock.Clock = Object.assign(Object.create(real), {
    sleep: (time: Duration.Duration) =>
      hold && Duration.toMillis(hold.time) === Duration.toMillis(time)
        ? hold.until
        : real.sleep(shortened.includes(Duration.toMillis(time)) ? Duration.millis(10) : time)
  })
  const scope = yield* Scope.fork(yield* Effect.scope)
  const all = { services: Exposed.add(Absent), collections: [Notes], ...options }
  const gateway = isMounted
    ? Layer.effect(Gateway, serveInHono(all, yield* Effect.scope))
    : Gateway.layer({ listen: "127.0.0.1:0", stopDelay: 0, ...all })
  const layer = Layer.provide(gateway, [
    Layer.succeed(Client, client),
    Layer.succeed(Clock.Clock, clock)
  ])
  const { url } = Context.get(yield* Layer.buildWithScope(layer, scope), Gateway)
  return { url, stop: Scope.close(scope, Exit.void), ...clientsOf(url) }
})

const serveInHono = Effect.fnUntraced(function* (options: Options, serverScope: Scope.Scope) {
  const gateway = yield* Gateway.handler({ authenticate: "anyone", ...options })
  const app = new Hono().all("/*", (c) => gateway.fetch(c.req.raw))
  const server = http.createServer(getRequestListener(app.fetch, { overrideGlobalObjects: false }))
  server.on("upgrade", gateway.upgrade)
  yield* Scope.addFinalizer(
    serverScope,
    Effect.sync(() => server.close().closeAllConnections())
  )
  yield* Effect.callback((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void)))
  return {
    url: `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    fetch: gateway.fetch
  }
})

/** Runs a test with a gateway that listens, and with one that is mounted in Hono. */
export const testBoth = (
  name: string,
  body: (how: { isMounted: boolean }) => ReturnType<Parameters<typeof test>[1]>
) => {
  test(name, () => body({ isMounted: false }))
  test(`[GW30] mounted: ${name}`, () => body({ isMounted: true }))
}

export const start = Effect.fnUntraced(function* (options?: Options) {
  const node = yield* startNode
  return { ...node, ...(yield* startGateway(node.client, options)) }
})

/** `line` is the method and the path. A body that is neither text nor bytes is sent as JSON. */
export type Request = readonly [line: string, body?: unknown, headers?: http.OutgoingHttpHeaders]

const clientsOf = (url: string) => {
  /** Succeeds when the head of the response has arrived. Disconnects when the scope closes. */
  const open = Effect.fnUntraced(function* (...[line, body, headers = {}]: Request) {
    const [method, path] = line.split(" ")
    const request = http.request(url, {
      method,
      path,
      agent: false,
      headers: { connection: "keep-alive", ...headers }
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => request.destroy()))
    return yield* Effect.callback<http.IncomingMessage, Error>((resume) => {
      request.on("response", (response) => resume(Effect.succeed(response)))
      request.on("error", (error) => resume(Effect.fail(error)))
      request.end(
        typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body)
      )
    })
  })
  const send = Effect.fnUntraced(function* (...request: Request) {
    const response = yield* open(...request)
    const { headers, statusCode: status } = response
    const bytes = yield* Effect.promise(() => buffer(response))
    const text = String(bytes)
    return {
      status,
      headers,
      bytes,
      text,
      json: text && headers["content-type"]?.endsWith("json") ? JSON.parse(text) : undefined
    }
  }, Effect.scoped)

  /** Asserts that the response is a problem with this status, whose code or detail has `words`. */
  const refuses = Effect.fnUntraced(function* (
    expected: number,
    words: string,
    ...request: Request
  ) {
    const { headers, json, status, text } = yield* send(...request)
    assert.deepStrictEqual(
      [status, json?.status, headers["content-type"]],
      [expected, expected, "application/problem+json"],
      `${request[0]}: ${text}`
    )
    assert.include(`${json.code}: ${json.detail}`, words)
  })

  /** Returns an effect that reads the next event or comment. */
  const events = Effect.fnUntraced(function* (...request: Request) {
    const reader = createInterface(yield* open(...request)).on("error", () => {})
    const lines = reader[Symbol.asyncIterator]()
    return Effect.promise(async () => {
      const fields: Record<string, string> = {}
      for (let line = await lines.next(); line.value; line = await lines.next()) {
        const [name = "", ...rest] = line.value.split(":")
        fields[name || "comment"] = rest.join(":").trim()
      }
      const { comment, data = "null", event, id } = fields
      return { comment, event, id, data: JSON.parse(data) }
    })
  })

  /** Sends `text` as it is, on a connection that closes with the scope. */
  const raw = (text: string) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        const socket = net.connect(Number(new URL(url).port), "127.0.0.1").on("error", () => {})
        socket.write(text)
        return socket
      }),
      (socket) => Effect.sync(() => socket.destroy())
    )

  const connect = (token?: GatewayClient.Options["token"]) =>
    Effect.map(Layer.build(GatewayClient.layer({ url, token })), Context.get(Client))
  return { open, send, refuses, events, raw, connect }
}

export const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

export const poll = <A, E>(read: Effect.Effect<A, E>, until: (value: A) => boolean) =>
  Effect.repeat(read, { until, schedule: Schedule.spaced("2 millis") })

export const eventually = (holds: () => boolean) => poll(Effect.void, holds)
