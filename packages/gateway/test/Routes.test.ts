/** Services at the routes of their option `http`. */
import { Client, CloudNode, Mutation, Query, Service, User } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Validator } from "@seriousme/openapi-schema-validator"
import { Cause, Context, Effect, Layer, Option, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { long } from "../../harness/tags.ts"
import type { GatewayOptions } from "../src/index.ts"
import { bearer, Notes, startGateway, test } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Gone extends Schema.TaggedError<Gone>()("Gone", {}, { httpApiStatus: 404 }) {}

const Filter = Schema.Struct({
  shelf: Schema.String,
  limit: Schema.optionalKey(Schema.Int.check(Schema.isGreaterThan(0))),
  tags: Schema.optionalKey(Schema.Array(Schema.String)),
  lent: Schema.optionalKey(Schema.Boolean),
  since: Schema.optionalKey(Schema.Date),
  stars: Schema.optional(Schema.Literals([1, 2, "any"])),
  isbn: Schema.optionalKey(Schema.String)
})
const Book = Schema.Struct({ id: Schema.Int, title: Schema.NonEmptyString, pages: Schema.Int })
const guests = { user: Me.optional, success: Schema.String }

class Find extends Service.make("Find", {
  http: "GET /shelves/:shelf/books",
  payload: Filter,
  success: Filter
}) {}
class Put extends Service.make("Put", {
  http: "PUT /books/:id",
  payload: Book,
  success: Book.annotate({ httpApiStatus: 201 })
}) {}
class Remove extends Mutation.make("Remove", {
  http: "DELETE /books/:id",
  user: Me,
  payload: Schema.Struct({ id: Schema.Int }),
  error: Gone
}) {}
class Newest extends Query.make("Newest", { ...guests, http: "GET /books/newest" }) {}
class Visit extends Mutation.make("Visit", { ...guests, http: "POST /visits" }) {}
class Outer extends Query.make("Outer", { user: Me, success: Schema.String }) {}
const Api = RpcGroup.make(Find, Put, Remove, Newest, Visit, Outer)

const name = Effect.map(Me.optional, (me) => Option.getOrUndefined(me)?.id ?? "a guest")

const start = Effect.fnUntraced(function* (options: GatewayOptions = {}) {
  const node = CloudNode.layer(Api, { listen: "127.0.0.1:0", collections: [Notes] }).pipe(
    Layer.provide([
      Find.toLayer(Effect.succeed),
      Put.toLayer(Effect.succeed),
      Remove.toLayer(function* ({ id }) {
        if (id !== 1) yield* new Gone()
      }),
      Newest.toLayer(() => name),
      Visit.toLayer(() => name),
      Outer.toLayer(() => Newest.run())
    ]),
    // No call without a user may be taken for one of this user.
    Layer.provide(Layer.succeed(Me, { id: "the builder" }))
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return yield* startGateway(client, { services: Api, ...options })
})

const login: GatewayOptions = {
  authenticate: ({ token }) => Effect.succeed(token === "good" ? { id: "ada" } : undefined)
}

test("[GW20] path, query string and body make the payload, and the schemas the status", function* () {
  const { send } = yield* start()
  const query = "limit=5&tags=a+b&tags[]=7&lent=TRUE&since=2030-01-02&stars=2&isbn=007&utm=x&_=1"
  assert.deepStrictEqual((yield* send(`GET /shelves/%C3%A4%2F1/books/?${query}`)).json, {
    shelf: "ä/1",
    limit: 5,
    tags: ["a b", "7"],
    lent: true,
    since: "2030-01-02T00:00:00.000Z",
    stars: 2,
    isbn: "007"
  })
  assert.deepStrictEqual((yield* send("GET /shelves/a/books?limit=&shelf=b")).json, { shelf: "a" })
  const form = { "content-type": "application/x-www-form-urlencoded" }
  for (const request of [
    ["PUT /books/7", { id: 8, title: "Emma", pages: 3 }],
    ["PUT /books/7?pages=3", { title: "Emma" }, form],
    ["PUT /books/7", "title=Emma&pages=3", form]
  ] as const) {
    const { json, status } = yield* send(...(request as unknown as [string]))
    assert.deepStrictEqual([status, json], [201, { id: 7, title: "Emma", pages: 3 }])
  }
  assert.strictEqual((yield* send("POST /call/Put", { id: 7, title: "a", pages: 3 })).status, 200)
})

test("[GW20] a request that does not fit is refused, with each field that is wrong", function* () {
  const { refuses, send } = yield* start(login)
  const ada = bearer("good")
  const { json } = yield* send("PUT /books/seven", { title: "" }, ada)
  assert.deepStrictEqual(
    [json.status, json.issues.map(({ path }: { path: Array<string> }) => path.join())],
    [400, ["id", "title", "pages"]]
  )
  yield* refuses(400, `did you mean "limit"`, "GET /shelves/a/books?limt=1", undefined, ada)
  yield* refuses(400, "limit is given twice", "GET /shelves/a/books?limit=1&limit=2", "", ada)
  yield* refuses(400, "greater than 0", "GET /shelves/a/books?limit=0", undefined, ada)
  yield* refuses(400, "percent-encoded", "GET /shelves/%/books", undefined, ada)
  yield* refuses(400, "InvalidPayload", "PUT /books/1", [1], ada)
  yield* refuses(404, "no route", "GET /shelves//books", undefined, ada)
  yield* refuses(405, "PUT, DELETE", "GET /books/1", undefined, ada)
  yield* refuses(404, "Gone", "DELETE /books/2", undefined, ada)
  assert.strictEqual((yield* send("DELETE /books/1", undefined, ada)).status, 204)
})

test("[GW21] without a login, only the services with an optional user answer", function* () {
  const { connect, events, refuses, send } = yield* start(login)
  for (const [headers, who] of [
    [{}, "a guest"],
    [{ authorization: "Token good" }, "ada"]
  ] as const) {
    for (const line of ["GET /books/newest", "POST /visits", "POST /call/Visit"])
      assert.strictEqual((yield* send(line, undefined, headers)).json, who)
    const live = yield* yield* events("GET /live/Newest", undefined, headers)
    assert.strictEqual(live.data.value, who)
  }
  assert.strictEqual((yield* send("POST /call/Outer", undefined, bearer("good"))).json, "ada")
  yield* refuses(401, "invalid or has expired", "GET /books/newest", undefined, bearer("bad"))
  for (const line of ["GET /shelves/a/books", "DELETE /books/1", "GET /live/Outer"])
    yield* refuses(401, "log in", line)
  yield* refuses(401, "is for a scraper", "GET /metrics")

  const page = yield* Effect.provideService(Client, Client, yield* connect())
  assert.strictEqual(yield* Me.as({ id: "eve" })(page.call(Visit, undefined)), "a guest")
  const [first] = yield* Stream.runCollect(Stream.take(page.live(Newest, undefined), 1))
  assert.strictEqual(first!.value, "a guest")
  const refused: ReadonlyArray<Effect.Effect<unknown, { readonly message: string }>> = [
    page.call(Find, { shelf: "a" }),
    Stream.runDrain(page.live(Outer, undefined)),
    page.documents.count("notes")
  ]
  for (const attempt of refused) assert.include((yield* Effect.flip(attempt)).message, "log in")
})

test("[GW21] authorize also decides about guests", function* () {
  const { refuses } = yield* start({ ...login, authorize: ({ id }) => id !== "anonymous" })
  yield* refuses(403, "may not call Newest", "GET /books/newest")
})

const Errors = Schema.Struct({ errors: Schema.Array(Schema.String) })
const errors: GatewayOptions["errors"] = {
  schema: Errors,
  format: ({ code, issues }) => ({ errors: issues?.map(({ path }) => path.join()) ?? [code] }),
  invalidStatus: 422
}

test("[GW22] the program's format replaces that of every error", function* () {
  const { send } = yield* start({ ...login, errors, routes: Layer.empty })
  const ada = bearer("good")
  for (const [status, named, ...request] of [
    [422, "title", "PUT /books/1", { pages: 1 }, ada],
    [404, "Gone", "DELETE /books/2", undefined, ada],
    [401, "Unauthorized", "DELETE /books/2"],
    [404, "NotFound", "GET /nothing"]
  ] as const) {
    const response = yield* send(...(request as unknown as [string]))
    assert.deepStrictEqual(
      [response.status, response.headers["content-type"], response.json],
      [status, "application/json", { errors: [named] }]
    )
  }
  const broken = yield* start({ errors: { format: () => JSON.parse("{") } })
  yield* broken.refuses(404, "no route", "GET /nothing")
})

test("[GW11] OpenAPI describes the routes, their parameters, logins and errors", function* () {
  const { json } = yield* (yield* start({ ...login, errors })).send("GET /openapi.json")
  assert.deepStrictEqual(yield* Effect.promise(() => new Validator().validate(json)), {
    valid: true
  })
  const { parameters, requestBody } = json.paths["/shelves/{shelf}/books"].get
  assert.deepStrictEqual(
    [requestBody, ...parameters.slice(0, 2)],
    [
      undefined,
      { name: "shelf", in: "path", required: true, schema: { type: "string" } },
      {
        name: "limit",
        in: "query",
        required: false,
        schema: { type: "integer", exclusiveMinimum: 0, maximum: Number.MAX_SAFE_INTEGER }
      }
    ]
  )
  const { put } = json.paths["/books/{id}"]
  const schemaOf = ({ content }: typeof put.requestBody) => content["application/json"].schema
  assert.deepStrictEqual(schemaOf(put.requestBody).required, ["title", "pages"])
  assert.deepStrictEqual(Object.keys(put.responses), ["201", "401", "422", "default"])
  assert.deepStrictEqual(schemaOf(put.responses[422]).required, ["errors"])
  assert.deepStrictEqual(json.paths["/visits"].post.security, [{ bearer: [] }, {}])
})

const at = (http: string, payload: Schema.Top = Book, name = "Bad") =>
  Service.make(name, { http: http as "GET /", payload })

long(test)("[GW20] a gateway does not start with a route that cannot work", function* () {
  for (const [words, options] of [
    [":key, which is no field of its payload (id,", { services: [at("GET /a/:key")] }],
    ["make the payload a Schema.Struct", { services: [at("GET /a", Schema.String)] }],
    ["the field book in a URL", { services: [at("GET /a", Schema.Struct({ book: Book }))] }],
    ["link or a crawler", { services: [Mutation.make("Bad", { http: "GET /a" })] }],
    [`"PUT /books/:id" of Put; change one`, { services: [at("PUT /books/:pages"), Put] }],
    ["name their parameters alike", { services: [at("GET /books/:title"), Put] }],
    [`"GET /metrics" of the gateway`, { services: [at("GET /metrics")] }],
    ["repeats the option basePath", { authenticate: "anyone", basePath: "/books" }],
    ["errors.format returns", { errors: { schema: Errors } }]
  ] as const)
    assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(start(options)))), words)
})

it("refuses an option http that is no route", () => {
  for (const [http, words] of [
    ["/books", "a method and a path"],
    ["get /books", "one of GET, POST"],
    ["GET /books/{id}", `"{id}" is neither`],
    ["GET /books/:id.json", `":id.json" is neither`],
    ["GET /books?limit", "leave out the query string"],
    ["GET /:id/:id", "twice"]
  ])
    assert.throws(() => at(http!), words)
})

test("serves the folder of the option files, without its hidden ones", function* () {
  const files = mkdtempSync(join(tmpdir(), "distri-files-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(files, { recursive: true })))
  const script = "console.log(1)\n".repeat(200)
  mkdirSync(join(files, "assets"))
  writeFileSync(join(files, "index.html"), "the page")
  writeFileSync(join(files, "assets/main.js"), script)
  writeFileSync(join(files, ".env"), "a secret")
  const { refuses, send } = yield* start({ ...login, files })
  for (const path of ["/", "/editor/new"])
    assert.strictEqual((yield* send(`GET ${path}`, "", { accept: "text/html" })).text, "the page")
  const { bytes } = yield* send("GET /assets/main.js", "", { "accept-encoding": "gzip" })
  assert.strictEqual(String(gunzipSync(bytes)), script)
  for (const path of ["/.env", "/%2Eenv", "/assets/old.js", "/api/nothing"])
    yield* refuses(404, "no route", `GET ${path}`)
})
