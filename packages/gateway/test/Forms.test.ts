/** Query strings and forms, also those that come from another site. */
import { Client, CloudNode, Mutation, Service, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Context, Effect, Layer, Option, Schema, Stream, Struct } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { RpcGroup, RpcMiddleware } from "effect/rpc"
import { long } from "../../harness/tags.ts"
import { byToken, Notes, startGateway, test, testBoth } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Spy extends RpcMiddleware.Service<Spy>()("Spy") {}

const Changes = Schema.Struct({
  bio: Schema.String,
  nick: Schema.NonEmptyString,
  ids: Schema.Array(Schema.String),
  amount: Schema.Number,
  zip: Schema.FiniteFromString,
  born: Schema.NullOr(Schema.Date)
}).mapFields(Struct.map(Schema.optional))
class Person extends Schema.Class<Person>("Person")({ ...Changes.fields, name: Schema.String }) {}
const changes = { payload: Changes, success: Changes }
const person = { payload: Person, success: Person }
const guests = { payload: Changes, user: Me.optional, success: Schema.String }

class Edit extends Service.make("Edit", { ...changes, http: "POST /edit" }) {}
class Find extends Service.make("Find", { ...changes, http: "GET /find/:amount" }) {}
class Add extends Service.make("Add", { ...person, http: "POST /add" }) {}
class Put extends Service.make("Put", { ...person, http: "PUT /put" }) {}
class Save extends Mutation.make("Save", { ...person, http: "POST /save" }) {}
class Paid extends Service.make("Paid", { ...guests, http: "POST /paid/:bio" }).middleware(Spy) {}
class Refund extends Service.make("Refund", { ...guests, http: "POST /paid/refund" }) {}
class Attach extends Service.make("Attach", {
  payload: Schema.Struct({ ...Changes.fields, file: Service.file() }),
  success: Schema.Struct({ ...Changes.fields, type: Schema.String })
}) {}
class Show extends Service.make("Show", {
  payload: Schema.String,
  success: Service.FilePart,
  stream: true
}) {}
const Texts = Schema.Record(Schema.String, Schema.String)
const echoes = Object.entries<Schema.Codec<unknown, unknown>>({
  "POST /record": Texts,
  "GET /record": Schema.Record(Schema.String, Schema.Int),
  "POST /rest/:id": Schema.StructWithRest(Schema.Struct({ id: Schema.String }), [Texts]),
  "POST /union": Schema.Union([Person, Schema.Int]),
  "POST /box": Schema.Struct({ ok: Schema.Boolean, more: Schema.optional(Schema.Boolean) })
}).map(([http, payload], at) =>
  Service.make(`Echo${at}`, { http: http as "GET /", payload, success: payload })
)
const Api = RpcGroup.make(Edit, Find, Add, Put, Save, Paid, Refund, Attach, Show, ...echoes)

const who = () => Effect.map(Me.optional, (me) => Option.getOrUndefined(me)?.id ?? "a guest")

const start = Effect.fnUntraced(function* (options?: Parameters<typeof startGateway>[1]) {
  const cookies: Array<string | undefined> = []
  const node = Layer.provide(
    CloudNode.layer(Api, { listen: "127.0.0.1:0", collections: [Notes], database: () => true }),
    [
      Edit.toLayer(Effect.succeed),
      Find.toLayer(Effect.succeed),
      Add.toLayer(Effect.succeed),
      Put.toLayer(Effect.succeed),
      Save.toLayer((saved) => Effect.succeed(saved)),
      ...echoes.map((each) => each.toLayer(Effect.succeed)),
      Paid.toLayer(who),
      Refund.toLayer(who),
      Attach.toLayer(({ file: { bytes, type }, ...rest }) =>
        Effect.as(Stream.runDrain(bytes), { ...rest, type })
      ),
      Show.toLayer((type) => Stream.make({ type })),
      Layer.succeed(Spy, (next, { headers }) => (cookies.push(headers["cookie"]), next))
    ]
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return { client, cookies, ...(yield* startGateway(client, { services: Api, ...options })) }
})

const form = { "content-type": "application/x-www-form-urlencoded" }
const part = (rest: string) => `--b\r\ncontent-disposition: form-data; ${rest}\r\n`
const multipart = (bio: string, type = "a/b") =>
  [
    "POST /call/Attach",
    Buffer.from(
      `${part(`name="bio"\r\n\r\n${bio}`)}${part(`name="file"; filename="f"\r\ncontent-type: ${type}\r\n\r\nx`)}--b--`,
      "latin1"
    ),
    { "content-type": "multipart/form-data; boundary=b" }
  ] as const

test("[GW71] a URL or a form gives the value that was sent, or is refused", function* () {
  const { refuses, send } = yield* start()
  for (const [words, text] of [
    ["no index or key", "ids[0]=a"],
    ["no index or key", "bio.short=a"],
    ["UTF-8", "bio=caf%E9"],
    ["UTF-8", "bio=%ED%A0%80"],
    ["UTF-8", "b%EDo=a"],
    ["rounded", "amount=-9007199254740993"],
    ["Expected number", "amount=1,5"],
    ["did you mean", "amount2=1"],
    ["rounded", "amount=1e999"]
  ] as const) {
    yield* refuses(400, words, `POST /edit?${text}`)
    yield* refuses(400, words, "POST /edit", text, form)
  }
  yield* refuses(400, "rounded", "GET /find/9007199254740993")
  yield* refuses(400, "UTF-8", "GET /collections/notes?filter={%22text%22:%22%E9%22}")
  yield* refuses(400, "UTF-8", ...multipart("café"))
  for (const body of [
    "'{bio:a=b}'",
    "bio: a",
    `<a bio="b"/>`,
    "null",
    `amount=${"1".repeat(200_000)}x`
  ])
    yield* refuses(400, "InvalidPayload", "POST /edit", body, form)
  const both = yield* send("POST /edit?ids=a&nick=b", "ids=c&nick=d&bio=é=5%+%2B&amount=1e21", form)
  assert.deepStrictEqual(both.json, { ids: ["a"], nick: "b", bio: "é=5% +", amount: 1e21 })
  const latin = { "content-type": `${form["content-type"]}; Charset="ISO-8859-1"` }
  assert.deepStrictEqual((yield* send("POST /edit", "bio=caf%E9", latin)).json, { bio: "café" })
  yield* refuses(
    400,
    "charset in its Content-Type",
    "POST /edit",
    "_charset_=latin1&bio=caf%E9",
    form
  )
  const unknown = { "content-type": `${form["content-type"]}; charset=klingon` }
  yield* refuses(400, "charset in its Content-Type", "POST /edit", "bio=caf%C3%A9", unknown)
  assert.strictEqual((yield* send("GET /find/1?amount2=3")).status, 200)
  assert.deepStrictEqual((yield* send("POST /add", {})).json.issues, [
    { path: ["name"], message: "is required" }
  ])
})

test("[GW72] an empty input empties a text, a list, or a field that may be null", function* () {
  const { send } = yield* start()
  const blank = "name=&bio=&nick=&ids=&amount=&zip=&born="
  const emptied = { bio: "", ids: [], born: null }
  for (const [line, expected] of [
    ["POST /edit", emptied],
    ["POST /save", { ...emptied, name: "" }],
    ["PUT /put", { ...emptied, name: "" }],
    ["POST /add", { name: "" }]
  ] as const)
    assert.deepStrictEqual((yield* send(line, blank, form)).json, expected, line)
  assert.deepStrictEqual((yield* send(`GET /find/1?${blank}`)).json, { amount: 1 })
  assert.deepStrictEqual((yield* send("POST /edit", "ids=&ids=b", form)).json, { ids: ["", "b"] })
  assert.strictEqual((yield* send(...multipart(""))).json.bio, "")
})

test("[GW76] a form fills a record, and has checkboxes", function* () {
  const { refuses, send } = yield* start()
  for (const [line, body, expected] of [
    ["POST /record?q=1", "z=1&b=&c[0]=2&d[]=3", { z: "1", b: "", "c[0]": "2", "d[]": "3" }],
    ["POST /record?q=1", `{"a":"b"}`, { a: "b" }],
    ["GET /record?a=1&b=", "", { a: 1 }],
    ["POST /rest/7", "id=8&ids=9", { id: "7", ids: "9" }],
    ["POST /box", "", { ok: false }],
    ["POST /box?ok=1", "more=0", { ok: true, more: false }],
    ["POST /box", "ok=0&ok=1&more=true&more=false", { ok: true, more: true }]
  ] as const)
    assert.strictEqual((yield* send(line, body, form)).text, JSON.stringify(expected))
  yield* refuses(400, "a form cannot", "POST /union", "a=1", form)
  yield* refuses(400, "twice", "POST /box?ok=0&ok=1", "", form)
  yield* refuses(400, "Missing", "POST /box", "{}", form)
  yield* refuses(400, "Missing", "POST /box")
})

test("[GW73] the type of a file keeps its parameters, in both directions", function* () {
  const { send } = yield* start()
  for (const [sent, kept, served = kept.replace(";", "; ")] of [
    [`Text/Plain ; Charset="UTF-8";`, "text/plain;charset=utf-8"],
    ["video/webm;codecs=vp8,opus", `video/webm;codecs="vp8,opus"`],
    [
      `video/mp4; codecs="avc1.42E01E, mp4a"; a=script`,
      `video/mp4;codecs="avc1.42E01E, mp4a";a=script`
    ],
    ["text/javascript;a=b", "text/javascript;a=b", "application/octet-stream"],
    ["text/plain;a=b,text/html", `text/plain;a="b,text/html"`],
    [`text/plain;a="\\",text/html`, `text/plain;a="\\",text/html"`],
    ["text/plain,text/html", "text/plain,text/html", "application/octet-stream"]
  ] as const) {
    const raw = yield* send("POST /call/Attach", "x", { "content-type": sent })
    const inForm = yield* send(...multipart("", sent))
    const { headers } = yield* send("POST /call/Show", JSON.stringify(sent))
    assert.deepStrictEqual(
      [raw.json.type, inForm.json.type, headers["content-type"]],
      [kept, kept, served]
    )
  }
})

testBoth(
  "[GW74] another site may post to the listed paths, and has no login there",
  function* (how) {
    const { cookies, refuses, send } = yield* start({
      ...how,
      ...byToken,
      basePath: "/api",
      forwardHeaders: ["cookie"],
      routes: HttpRouter.add("*", "/*", HttpServerResponse.text("own")),
      crossSiteForms: ["/callback", "/paid/:bio", "/call/Refund"]
    })
    const cookie = "user=ada"
    for (const origin of ["https://provider.test", "null"]) {
      const foreign = { ...form, cookie, origin, "sec-fetch-site": "cross-site" }
      assert.strictEqual((yield* send("POST /api/callback?a", "a=1", foreign)).text, "own")
      const { headers, json } = yield* send("POST /api/paid/7", "amount2=1", foreign)
      assert.deepStrictEqual([json, headers["access-control-allow-origin"]], ["a guest", undefined])
      for (const line of [
        "PUT /callback",
        "POST /callback/x",
        "POST /paid/refund",
        "POST /call/Paid",
        "POST /call/Refund"
      ])
        yield* refuses(403, "crossSiteForms", line, "", foreign)
    }
    const hidden = (site: string) => ({ cookie, origin: "null", "sec-fetch-site": site })
    assert.strictEqual((yield* send("POST /paid/7", "", hidden("same-origin"))).json, "ada")
    yield* refuses(403, "origins", "POST /edit", "", hidden("same-site"))
    assert.deepStrictEqual(cookies, [undefined, undefined, cookie])
  }
)

long(test)("[GW74] a gateway does not start with a path for forms that cannot work", function* () {
  const { client } = yield* start()
  for (const [path, words] of [
    ["https://provider.test", "is no path"],
    ["/*", "is no path"],
    ["/payd/:bio", "is neither"],
    ["/put", "is neither"],
    ["/edit", "needs a login"]
  ] as const) {
    const starting = startGateway(client, { ...byToken, services: Api, crossSiteForms: [path] })
    assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(starting))), words)
  }
})
