import { Execute } from "@distri/core"
import { Reserve } from "@distri/database/protocol/WriteServices"
import { assert } from "@effect/vitest"
import { Cause, Effect, Option, Result, Stream } from "effect"
import { constTrue } from "effect/Function"
import { long } from "../../harness/tags.ts"
import {
  bearer,
  byToken,
  Flood,
  Inspect,
  start,
  startGateway,
  startNode,
  Sum,
  test,
  testBoth
} from "./support.ts"

const notes = "/collections/notes"
const upgrade = { connection: "upgrade", upgrade: "websocket" }

long(testBoth)("[GW1] a request needs an exposed name, a login and a permission", function* (how) {
  const { refuses, send } = yield* start({
    ...how,
    ...byToken,
    authorize: ({ id }, { action, payload }) =>
      id === "admin" || id.includes(action) || JSON.stringify(payload) === `{"item":"${id}"}`
  })
  for (const [action, line, body] of [
    ["call", "POST /call/Buy", { item: "tea" }],
    ["write", `POST ${notes}`, { _id: "a", text: "" }],
    ["read+write", `PUT ${notes}/a`, { text: "" }],
    ["read+write", `PATCH ${notes}/a`, { inc: { stars: 1 } }],
    ["read", `GET ${notes}`],
    ["read", `GET ${notes}/a`],
    ["read", `HEAD ${notes}/changes`],
    ["read+write", `DELETE ${notes}/a`],
    ["monitor", "GET /metrics"]
  ] as const) {
    assert.strictEqual((yield* send(line, body)).status, 401, line)
    for (const other of ["call", "read", "write", "monitor"].filter((one) => one !== action))
      assert.strictEqual((yield* send(line, body, bearer(other))).status, 403, line)
    assert.isBelow((yield* send(line, body, { cookie: `a=b; user=${action}` })).status!, 300, line)
  }
  assert.strictEqual((yield* send("POST /call/Buy", { item: "tea" }, bearer("tea"))).status, 200)
  for (const path of ["/call/Hidden", "/call/Stats", "/call/Execute", "/collections/secrets"])
    yield* refuses(404, "no route", `POST ${path}`, {}, bearer("admin"))
})

test("[GW1] [SE17] a callback that fails, or returns no plain yes, grants nothing", function* () {
  const ada = Effect.succeed({ id: "ada" })
  let user: () => unknown = () => ada
  let decision: () => unknown = constTrue
  const { refuses, send } = yield* start({
    authenticate: () => user() as never,
    authorize: () => decision() as never
  })
  const isBroken = refuses(500, "its log has the cause", `GET ${notes}`)
  assert.strictEqual((yield* send(`GET ${notes}`)).status, 200)
  const unknownUser = Object.assign(new Error("no such user"), { id: "eve" })
  const slips = [unknownUser, Option.none(), Option.some({ id: "eve" }), Result.fail("no"), "no"]
  for (const slip of [...slips, Effect.succeed(false), Promise.resolve(false)]) {
    decision = () => slip
    yield* isBroken
  }
  decision = () => Promise.reject(unknownUser)
  yield* isBroken

  decision = constTrue
  for (const slip of [...slips, true, Effect.succeed({ id: "eve" })]) {
    user = () => Promise.resolve(slip)
    yield* isBroken
  }
  user = () => Effect.fail("a secret cause")
  yield* isBroken
})

long(test)("[GW1] an open stream and a WebSocket end when their user is logged out", function* () {
  let user: { readonly id: string } | undefined = { id: "reader" }
  const { connect, events } = yield* start({
    authenticate: () => Effect.succeed(user),
    shorten: "1 minute"
  })
  const next = yield* events(`GET ${notes}/changes`)
  const call = (yield* connect()).call(Inspect, undefined)
  yield* Effect.all([next, call])
  user = undefined
  assert.strictEqual((yield* next).data.status, 401)
  yield* Effect.repeat(Effect.flip(Effect.forever(call)), {
    until: ({ _tag }) => _tag === "NotAuthorized"
  })
})

for (const [change, next, words] of [
  ["loses the permission", { id: "ada", role: "guest" }, "may not call"],
  ["becomes another", { id: "bob", role: "caller" }, "stopped serving"]
] as const)
  test(`[GW1] the streams of a WebSocket end when their user ${change}`, function* () {
    let current = { id: "ada", role: "caller" }
    const { connect } = yield* start({
      authenticate: () => Effect.succeed(current),
      authorize: (user) => (user as typeof current).role === "caller",
      shorten: "1 minute"
    })
    const { stream, upload } = yield* connect()
    const numbers = Stream.concat(Stream.make(1), Stream.never)
    const demote = Effect.sync(() => (current = next))
    const errors = yield* Effect.all(
      [
        Effect.flip(upload(Sum, numbers)),
        Effect.flip(Stream.runForEach(stream(Flood, undefined), () => demote))
      ],
      { concurrency: 2 }
    )
    for (const { message } of errors) assert.include(message, words)
  })

long(test)(
  "[GW1] a user that can only add documents cannot reserve them against other writers",
  function* () {
    const { client } = yield* startNode
    const reserved: Array<unknown> = []
    const call = (_: unknown, { keys }: { readonly keys: unknown }) =>
      Effect.sync(() => void reserved.push(keys))
    const { connect } = yield* startGateway(
      { ...client, call: call as never },
      { ...byToken, authorize: ({ id }, { action }) => id.includes(action) }
    )
    for (const user of ["write", "read+write"])
      yield* (yield* connect(user)).call(Reserve, { keys: ["notes/", "secrets/"], leaseMs: 0 })
    assert.deepStrictEqual(reserved, [[], ["notes/"]])
  }
)

testBoth("[GW4] other hosts and origins are refused unless they are listed", function* (how) {
  const app = "https://app.example"
  const { refuses, send, url } = yield* start({
    ...how,
    authenticate: "anyone",
    hosts: ["API.example"],
    origins: [`${app}/`]
  })
  for (const [line, headers] of [
    [`GET ${notes}`, {}],
    ["GET /docs", {}],
    ["GET /distri", upgrade]
  ] as const) {
    for (const host of ["other.example", "127.0.0.1.other.example", "api.example.other.example"])
      yield* refuses(421, "option hosts", line, "", { ...headers, host, origin: `http://${host}` })
    for (const origin of [
      "null",
      "http://app.example",
      `${app}.other.example`,
      "http://127.0.0.1:1"
    ])
      yield* refuses(403, "option origins", line, "", { ...headers, origin })
  }
  for (const headers of [
    { origin: url },
    { host: "api.example:443" },
    { host: "[::1]:80" },
    { origin: app }
  ])
    assert.strictEqual((yield* send(`GET ${notes}`, "", headers)).status, 200)
  assert.strictEqual((yield* send("GET /health/live", "", { host: "pod.example" })).status, 200)
  const asked = {
    origin: app,
    "access-control-request-method": "PATCH",
    "access-control-request-headers": "if-match"
  }
  assert.include((yield* send(`OPTIONS ${notes}/a`, "", asked)).headers, {
    "access-control-allow-origin": app,
    "access-control-allow-headers": "if-match",
    vary: "origin"
  })
})

const as = (user: string) => ({ ...bearer(user), "idempotency-key": "k" })

test("[GW5] an idempotency key takes effect once for each user", function* () {
  const { connect, refuses, send } = yield* start(byToken)

  const add = (user: string) =>
    Effect.map(send(`POST ${notes}`, { text: "" }, as(user)), ({ json }) => json.id)
  const first = yield* add("one")
  assert.strictEqual(yield* add("one"), first)
  assert.notStrictEqual(yield* add("two"), first)
  yield* refuses(422, "use a new key", `POST ${notes}`, { text: "other" }, as("one"))

  const { key } = yield* (yield* connect("one")).call(Inspect, undefined, { idempotencyKey: "k" })
  assert.strictEqual((yield* send("POST /call/Inspect", "", as("one"))).json.key, key)
  assert.notStrictEqual((yield* send("POST /call/Inspect", "", as("two"))).json.key, key)
})

test("[GW1] unsafe or mistaken options stop the start, with the remedy", function* () {
  const { client, url } = yield* start()
  for (const [words, options] of [
    ["option authenticate", { listen: "0.0.0.0:0" }],
    ['authenticate: "anyone"', { hosts: ["api.example"] }],
    ['authenticate: "anyone"', { basePath: "/api" }],
    ["already in use", { listen: new URL(url).host }],
    ["every collection", { services: [Execute] }],
    ["not names", { services: ["Buy"] }],
    ["not names", { collections: ["notes"] }],
    ["not an origin", { origins: ["*"] }],
    ["not a host name", { ...byToken, hosts: ["https://api.example"] }],
    ['has no option "bodyMax"', { limits: { bodyMax: 1 } }],
    ['has no option "license"', { docs: { license: "MIT" } }],
    ["whole number", { limits: { bodyBytesMax: "1mb" } }],
    ["a path like", { basePath: "api" }],
    ["a duration like", { stopDelay: "soon" }],
    ['did you mean "authorize"', { authorise: () => false }]
  ] as const)
    assert.include(
      Cause.pretty(yield* Effect.flip(Effect.sandbox(startGateway(client, options as never)))),
      words
    )
})
