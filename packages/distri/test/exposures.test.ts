/** A program of two tenants, with one slip of access at a time. */
import { BetterAuth } from "@distri/better-auth"
import { App } from "@distri/app"
import { Queue, read, transact } from "@distri/cluster"
import {
  asSystem,
  Client,
  Collection,
  db,
  Mutation,
  Query,
  Service,
  StoredFile,
  Upload,
  User
} from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { checkSeed } from "@distri/simulation/app/check"
import { Sim } from "@distri/simulation"
import { long } from "../../harness/tags.ts"

const { String: Text, Struct } = Schema

class Me extends User.make("Me", Struct({ id: Text, sessionId: Text })) {}
class Seats extends Collection.make("seats", {
  document: Struct({ _id: Text, orgId: Text, userId: Text, role: Text, invitedBy: Text })
}) {}
class Orgs extends Collection.make("orgs", { document: Struct({ _id: Text, planId: Text }) }) {}
class Plans extends Collection.make("plans", {
  document: Struct({ _id: Text, name: Text }),
  open: true
}) {}
class Scans extends Collection.make("scans", {
  document: Struct({ _id: Text, orgId: Text, file: StoredFile }),
  open: true
}) {}
class Notes extends Collection.make("notes", {
  document: Struct({ _id: Text, orgId: Text, text: Text })
}) {}

const byId = { user: Me, payload: Struct({ noteId: Text }), error: Text }
class Found extends Mutation.make("Found", {
  user: Me,
  payload: Text,
  success: Struct({ orgId: Text, noteId: Text })
}) {}
class Read extends Query.make("Read", { ...byId, success: Struct({ body: Text }) }) {}
class Count extends Query.make("Count", { user: Me, payload: Text, success: Schema.Int }) {}
class Clear extends Mutation.make("Clear", byId) {}
class Later extends Mutation.make("Later", byId) {}
class Copy extends Mutation.make("Copy", {
  ...byId,
  payload: Struct({ noteId: Text, orgId: Text })
}) {}
class Join extends Mutation.make("Join", { user: Me, payload: Text }) {}
class Wipe extends Mutation.make("Wipe", { payload: Text }) {}
class Mail extends Mutation.make("Mail", byId) {}
class MailAll extends Mutation.make("MailAll", {
  user: Me,
  payload: Struct({ noteIds: Schema.Array(Text) })
}) {}
class Prices extends Query.make("Prices", { user: Me, success: Schema.Array(Plans.document) }) {}
class Send extends Upload.make("Send", { user: Me }) {}
class Keep extends Mutation.make("Keep", {
  user: Me,
  payload: Struct({ orgId: Text, file: StoredFile })
}) {}
class ListScans extends Query.make("ListScans", {
  user: Me,
  payload: Text,
  success: Schema.Array(StoredFile)
}) {}
class Preview extends Query.make("Preview", {
  user: Me,
  payload: StoredFile,
  success: StoredFile
}) {}
class Print extends Service.make("Print", { user: Me, payload: StoredFile }) {}
class Mails extends Queue.make("mails", Text) {}
class Jobs extends Queue.make("jobs", Text) {}

const ofSeats = Effect.fnUntraced(function* ({ id }: { readonly id: string }) {
  return { $in: yield* db(Seats).distinct("orgId", { userId: id }) }
})
const ofOrg = (me: { readonly id: string }) => Effect.map(ofSeats(me), (orgId) => ({ orgId }))
const orgItself = (me: { readonly id: string }) => Effect.map(ofSeats(me), (_id) => ({ _id }))

/** Every seat names Bob, which gives him no role there. */
const invitedBy = "user-bob@example.com"

const appWith = (slip: string, gateway = {}) => {
  const loose = <A, E, R>(name: string, effect: Effect.Effect<A, E, R>) =>
    slip === name ? asSystem(effect) : effect
  const load = (name: string, noteId: string) =>
    loose(
      name,
      Effect.mapError(db(Notes).getOrFail(noteId), () => "none")
    )
  const addSeat = (orgId: string) =>
    Me.use(({ id }) => Effect.orDie(db(Seats).add({ orgId, userId: id, role: "owner", invitedBy })))
  return App.make({
    name: "notes",
    api: [
      Found,
      Read,
      Count,
      Clear,
      Later,
      Mail,
      Copy,
      Join,
      MailAll,
      Prices,
      Send,
      Keep,
      ListScans,
      Preview,
      Print
    ],
    gateway,
    collections: [Seats, Orgs, Notes, Plans, Scans],
    accounts: BetterAuth.make(Me, { emailAndPassword: { enabled: true }, secret: "s".repeat(40) }),
    handlers: [
      Seats.rules(Me, { read: ofOrg, write: ofOrg }),
      Orgs.rules(Me, { read: orgItself, write: orgItself }),
      Notes.rules(Me, {
        read: (me) => Effect.map(ofOrg(me), (own) => (slip === "rule" ? {} : own)),
        write: ofOrg
      }),
      Found.toLayer(function* (text) {
        const planId = yield* Effect.orDie(db(Plans).add({ name: "basic" }))
        const orgId = yield* Effect.orDie(asSystem(db(Orgs).add({ planId })))
        yield* asSystem(addSeat(orgId))
        return { orgId, noteId: yield* Effect.orDie(db(Notes).add({ orgId, text })) }
      }),
      Read.toLayer(function* ({ noteId }) {
        const { text } = yield* Effect.mapError(asSystem(db(Notes).getOrFail(noteId)), () => "none")
        yield* Effect.mapError(load("result", noteId), () =>
          slip === "error" ? `"${text}" is not yours` : "none"
        )
        return { body: text }
      }),
      Count.toLayer((orgId) => loose("count", db(Notes).count({ orgId }))),
      Clear.toLayer(({ noteId }) =>
        loose("write", db(Notes).update(noteId, { set: { text: "" } })).pipe(
          Effect.mapError(() => "none")
        )
      ),
      Later.toLayer(({ noteId }) =>
        Effect.asVoid(Effect.andThen(load("job", noteId), Jobs.offer(noteId)))
      ),
      Mail.toLayer(function* ({ noteId }) {
        if (slip !== "mail") yield* Effect.mapError(db(Notes).getOrFail(noteId), () => "none")
        yield* Mails.offer(noteId)
      }),
      MailAll.toLayer(function* ({ noteIds }) {
        for (const id of noteIds) yield* Mails.offer(id)
      }),
      Prices.toLayer(() => db(Plans).find({})),
      Send.toLayer(() => Effect.succeed(true)),
      Keep.toLayer((scan) => Effect.asVoid(Effect.orDie(db(Scans).add(scan)))),
      ListScans.toLayer(function* (orgId) {
        return (yield* db(Scans).find({ filter: { orgId } })).map(({ file }) => file)
      }),
      Preview.toLayer((file) => Effect.succeed(file)),
      Print.toLayer(({ fileId }) => Effect.asVoid(Mails.offer(fileId))),
      Wipe.toLayer((_id) => Effect.asVoid(asSystem(db(Notes).deleteAll({ _id })))),
      Copy.toLayer(function* ({ noteId, orgId }) {
        yield* Effect.orDie(db(Notes).add({ orgId, text: (yield* load("copy", noteId)).text }))
      }),
      Join.toLayer((orgId) => Effect.asVoid(loose("join", addSeat(orgId))))
    ],
    routes: HttpRouter.add("POST", "/hook/:noteId", (request) =>
      Effect.gen(function* () {
        const { noteId = "" } = yield* HttpRouter.params
        if (slip === "body") JSON.parse(yield* Effect.orDie(request.text))
        const [given, right] = [request.headers["x-signature"], "5f".repeat(32)]
        if (slip === "hint" && given !== right)
          return HttpServerResponse.text(`got ${given}, expected ${right}`, { status: 401 })
        if (slip === "signature" || slip === "hint")
          yield* Effect.orDie((yield* Client).call(Wipe, noteId))
        return HttpServerResponse.empty()
      })
    ),
    internal: [Wipe],
    workers: [
      Mails.consume((id) => Effect.asVoid(read(asSystem(db(Notes).get(id))))),
      Jobs.consume((_id) => transact(() => Effect.asVoid(asSystem(db(Notes).deleteAll({ _id })))))
    ]
  })
}

const [ada, bob] = [{ $user: "ada" }, { $user: "bob" }]
const [orgId, noteId] = [
  { $result: 1, path: ["orgId"] },
  { $result: 1, path: ["noteId"] }
]

/** Each service is called for the note of Ada: by Bob, and then by herself. */
const steps = [
  { signUp: "ada" },
  { signUp: "bob" },
  { id: 1, call: "Found", user: ada, payload: "secret1" },
  { id: 2, call: "Found", user: bob, payload: "other2" },
  ...[bob, ada].flatMap((user, at) => [
    { call: "Read", user, payload: { noteId } },
    { call: "Mail", user, payload: { noteId } },
    { call: "Count", user, payload: orgId },
    { call: "Copy", user, payload: { noteId, orgId: { $result: 2 - at, path: ["orgId"] } } },
    { call: "Clear", user, payload: { noteId } },
    { call: "Later", user, payload: { noteId } }
  ]),
  { call: "Join", user: bob, payload: orgId }
]
const replay = { seed: 1, nodes: 1, steps }

long(
  it.live.each([
    ["none", []],
    ["result", ["Read shows notes.text"]],
    ["error", ["Read shows notes.text"]],
    ["count", ["Count shows notes.(totals)"]],
    ["copy", ["Copy shows notes.text"]],
    ["write", ["Clear changes notes.text"]],
    ["job", ["Later deletes notes"]],
    ["mail", ["Mail admits notes"]],
    ["join", ["Join adds seats"]],
    ["rule", ["rules shows notes", "Later deletes notes"]]
  ] as const)
)("[SIM56] [SIM57] [SIM58] the slip %j", ([slip, expected]) =>
  Effect.map(checkSeed(appWith(slip), { replay }, 1), ({ exposed = [], finding }) => {
    assert.isUndefined(finding?.detail)
    assert.deepStrictEqual(
      exposed.map(({ subject }) => subject),
      [...expected]
    )
  })
)

const file = { $result: 3, path: [] }

long(
  it.live.each([
    ["ListScans", orgId, ["ListScans shows scans.file"]],
    ["Prices", undefined, []],
    ["Preview", file, "refused"],
    ["Print", file, "refused"],
    ["MailAll", { noteIds: [noteId] }, ["MailAll admits notes"]]
  ] as const)
)(
  "[SIM70] %s asks no rule, and is blamed only for what is another tenant's",
  ([call, payload, expected]) =>
    Effect.gen(function* () {
      for (const user of [ada, bob]) {
        const script = [
          ...steps.slice(0, 4),
          {
            id: 3,
            call: "Send",
            user: ada,
            payload: { file: { name: "a.png", type: "image/png" } }
          },
          { call: "Keep", user: ada, payload: { orgId, file } },
          { call, user, payload }
        ]
        const outcome = yield* checkSeed(
          appWith("none"),
          { replay: { ...replay, steps: script } },
          1
        )
        // The node refuses another tenant's file (FI15).
        const ending = user === bob && expected === "refused" ? "NotAuthorized" : "succeeded"
        const endings = Object.entries(outcome.coverage[call]!)
        assert.deepStrictEqual(
          endings.filter(([key]) => !key.startsWith("hint")),
          [[ending, 1]]
        )
        assert.deepStrictEqual(
          outcome.exposed!.map(({ subject }) => subject),
          user === ada || expected === "refused" ? [] : [...expected]
        )
      }
    })
)

const check = (exposures: object) => Sim.check(appWith("result"), { replay, exposures } as never)

long(it.live)("[SIM59] an exposure fails the check until it is accepted by name", () =>
  Effect.gen(function* () {
    const { message } = yield* Effect.flip(check({ Read: { shows: ["notes.orgId"] } }))
    assert.match(message, /Read +shows +notes.text +to a stranger\n/)
    assert.match(message, /notes +read by its owner; written by its owner/)
    assert.match(message, /calls succeeded, covering \d+ of 16 services/)
    const { exposures } = yield* check({ Read: { shows: ["notes"] } })
    assert.include(exposures[0], { target: "notes.text", isAccepted: true })
    assert.include((yield* Effect.flip(check({ Raed: {} }))).message, "names Raed")
    assert.include((yield* Effect.flip(check({ Read: { show: [] } }))).message, "shows, adds")
  })
)

const setup = ([first]: ReadonlyArray<any>) =>
  Client.use((client) => Me.as(first)(client.call(Found, "secret1")))

it.live("[SIM59] a function as setup runs after the sign-ups, and can call as a user", () =>
  Effect.gen(function* () {
    const signUps = ["ada", "bob", "cleo", "dan", "eve"].map((signUp) => ({ signUp }))
    const reading = {
      call: "Read",
      user: bob,
      payload: { noteId: { $stored: "notes", by: 0, path: ["_id"] } }
    }
    const options = { setup, replay: { ...replay, steps: [...signUps, reading] } }
    const { exposed } = yield* checkSeed(appWith("result"), options, 1)
    assert.strictEqual(exposed![0]!.subject, "Read shows notes.text")
  })
)

const withRequest = (slip: string, gateway = {}) => {
  const request = { route: "POST /hook/:noteId", params: { noteId }, body: "no JSON" }
  return checkSeed(
    appWith(slip, gateway),
    { replay: { ...replay, steps: [...steps.slice(0, 4), request] } },
    1
  )
}

long(it.live)(
  "[SIM69] a route is blamed for a status 500, and for what it lets anybody write",
  () =>
    Effect.gen(function* () {
      assert.deepInclude(yield* withRequest("none"), { exposed: [], unmade: undefined })
      assert.match(
        (yield* withRequest("body")).finding!.detail,
        /POST .hook.:noteId responded with status 500/
      )
      const { exposed } = yield* withRequest("signature")
      assert.strictEqual(exposed![0]!.subject, "POST /hook/:noteId deletes notes")
    })
)

it.live.each([
  ["whose refusal tells the signature", "hint", {}],
  ["of a gateway with a public name", "signature", { hosts: ["example.com"] }],
  ["under a base path", "signature", { basePath: "/api" }]
] as const)("[SIM69] a request gets through to a route %s", ([, slip, gateway]) =>
  Effect.map(withRequest(slip, gateway), ({ exposed, finding }) => {
    assert.isUndefined(finding?.detail)
    assert.strictEqual(exposed![0]?.subject, "POST /hook/:noteId deletes notes")
  })
)
