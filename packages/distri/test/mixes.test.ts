/** Each way in which data may cross between two tenants, beside correct work that looks like it. */
import { App } from "@distri/app"
import { ClusterDistri, CronJob, Queue, read, transact } from "@distri/cluster"
import {
  asSystem,
  Collection,
  db,
  Files,
  Mutation,
  Query,
  Service,
  StoredFile,
  Upload,
  User
} from "@distri/core"
import { checkSeed } from "@distri/simulation/app/check"
import { describe } from "@distri/simulation/app/exposures/Exposure"
import { assert, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { long } from "../../harness/tags.ts"

const { String: Text, Struct } = Schema

class Me extends User.make("Me", Struct({ id: Text })) {}
class Orgs extends Collection.make("orgs", {
  document: Struct({ _id: Text, token: Text, partner: Schema.optionalKey(Text) })
}) {}
class Seats extends Collection.make("seats", {
  document: Struct({ _id: Text, orgId: Text, userId: Text, role: Text })
}) {}
const isDraft = Schema.optionalKey(Schema.Boolean)
const document = Struct({ _id: Text, orgId: Text, text: Text, isDraft })
class Notes extends Collection.make("notes", { document }) {}
class Digests extends Collection.make("digests", { document }) {}

const Input = Struct({ orgId: Text, text: Text, isDraft })
type Input = typeof Input.Type
const Texts = Schema.Array(Text)

class Write extends Mutation.make("Write", { user: Me, payload: Input }) {}
class Send extends Upload.make("Send", { user: Me }) {}
class Import extends Mutation.make("Import", {
  user: Me,
  payload: Struct({ orgId: Text, file: StoredFile })
}) {}
class Shared extends Query.make("Shared", {
  user: Me.optional,
  payload: Struct({ token: Text }),
  success: Texts
}) {}
class SharedNote extends Query.make("SharedNote", {
  user: Me.optional,
  payload: Struct({ token: Text, noteId: Text }),
  success: Texts
}) {}
class Recent extends Service.make("Recent", {
  user: Me,
  payload: Struct({ text: Schema.optionalKey(Text) }),
  success: Texts,
  repeat: "read"
}) {}
class Feed extends Query.make("Feed", { user: Me.optional, success: Texts }) {}
class Report extends Mutation.make("Report", { user: Me }) {}
class Imports extends Queue.make("imports", Struct({ orgId: Text, file: StoredFile })) {}
class Mails extends Queue.make("mails", Texts) {}

const Task = Struct({ ...Input.fields, name: Text })
class Jobs extends Queue.make("jobs", Task) {}
const Run = Workflow.make("Run", { payload: Task.fields, idempotencyKey: ({ name }) => name })

const textsOf = (filter: { _id?: string; orgId?: string }) =>
  Effect.map(asSystem(db(Notes).find({ filter })), (notes) => notes.map(({ text }) => text))

/** As the client of a model does, it awaits something first. */
const post = (texts: ReadonlyArray<string>) =>
  Effect.promise(async () => {
    const body = await Promise.resolve(JSON.stringify(texts.join("\n").toUpperCase()))
    // oxlint-disable-next-line eslint/no-restricted-globals -- the simulator answers it
    await fetch(new Request("https://model.test", { method: "POST", body }))
  })

const digest = (orgId: string, texts: ReadonlyArray<string>) =>
  transact(() => Effect.asVoid(asSystem(db(Digests).add({ orgId, text: texts.join() }))))

const withAll = <A, E, R>(use: (texts: ReadonlyArray<string>) => Effect.Effect<A, E, R>) =>
  Effect.flatMap(read(textsOf({})), use)

/** The background work of the service of each name. */
const worksWith = (
  cache: ReadonlyArray<string>
): Record<string, (input: Input) => Effect.Effect<unknown, unknown, any>> => ({
  Prompt: () => withAll(post),
  Cached: () => post(cache),
  PassOn: () => withAll((texts) => transact(() => Effect.asVoid(Mails.offer(texts)))),
  Misfile: ({ text }) => digest("b", [text]),
  RunPrompt: () => Activity.make({ name: "post", execute: Effect.orDie(withAll(post)) }),
  RunDigest: ({ orgId }) =>
    Effect.flatMap(
      transact("all", () => textsOf({}), { success: Texts }),
      (all) => digest(orgId, all)
    ),
  RunCopy: ({ orgId, text }) =>
    transact(function* () {
      const note = yield* asSystem(db(Notes).getOrFail(text))
      yield* asSystem(db(Digests).add({ orgId, text: note.text }))
    }),
  Nested: (input) => Run.execute({ ...input, name: "RunPrompt again" }),
  Own: ({ orgId }) => Effect.flatMap(read(textsOf({ orgId })), post),
  Outbox: () => withAll((texts) => Effect.forEach(texts, (text) => post([text]))),
  RunOwn: ({ orgId, text }) => digest(orgId, [text]),
  RunCleanup: () => transact(() => Effect.asVoid(asSystem(db(Digests).deleteAll({}))))
})

const ofOrg = ({ id }: { readonly id: string }) =>
  Effect.map(db(Seats).distinct("orgId", { userId: id }), ($in) => ({ orgId: { $in } }))

/** Ada is in a, Bob in b, and Cleo in both. Dan is in d, whose partner is b. */
class Fill extends Mutation.make("Fill", {}) {}
const fill = Fill.toLayer(function* () {
  for (const org of [{ _id: "a" }, { _id: "b" }, { _id: "d", partner: "b" }])
    yield* Effect.orDie(asSystem(db(Orgs).add({ ...org, token: `link-${org._id}-7` })))
  for (const [userId, orgIds] of Object.entries({ ada: "a", bob: "b", cleo: "ab", dan: "d" }))
    for (const orgId of orgIds)
      yield* Effect.orDie(asSystem(db(Seats).add({ orgId, userId, role: "owner" })))
})

const makeApp = (nightly?: string) => {
  const cache: Array<string> = []
  const works = worksWith(cache)
  const work = (task: typeof Task.Type) =>
    Effect.asVoid(Effect.orDie(works[task.name.split(" ")[0]!]!(task))) as Effect.Effect<void>
  const services = Object.keys(works).map((name) =>
    Mutation.make(name as "Any", { user: Me, payload: Input })
  )
  const handlers = services.map((service) =>
    service.toLayer(function* (input) {
      const task = { ...input, name: service._tag }
      if (task.name.startsWith("Run")) yield* ClusterDistri.start(Run, task)
      else yield* Jobs.offer(task)
    })
  )
  return App.make({
    name: "notes",
    api: [Write, Send, Import, Shared, SharedNote, Recent, Feed, Report, ...services],
    internal: [Fill],
    collections: [Orgs, Seats, Notes, Digests],
    handlers: [
      Orgs.rules(Me, { read: (me) => Effect.map(ofOrg(me), ({ orgId }) => ({ _id: orgId })) }),
      Seats.rules(Me, { read: ofOrg }),
      Notes.rules(Me, { read: ofOrg, write: ofOrg }),
      Digests.rules(Me, { read: ofOrg }),
      Write.toLayer(function* (note) {
        cache.push(note.text)
        yield* Effect.orDie(db(Notes).add(note))
      }),
      Send.toLayer(() => Effect.succeed(true)),
      Import.toLayer((job) => Effect.asVoid(Imports.offer(job))),
      Shared.toLayer(() => textsOf({ orgId: "b" })),
      SharedNote.toLayer(({ noteId }) => textsOf({ _id: noteId })),
      Recent.toLayer(() => Effect.succeed([...cache])),
      Feed.toLayer(() => textsOf({})),
      Report.toLayer(() => Effect.asVoid(Jobs.offer({ name: "Prompt", orgId: "", text: "" }))),
      fill,
      ...handlers
    ],
    workers: [
      Jobs.consume(work),
      Run.toLayer(work),
      Mails.consume(() => Effect.void),
      Imports.consume(function* ({ file, orgId }) {
        const text = yield* Stream.mkString(Stream.decodeText(Files.read(file)))
        yield* transact(() => Effect.asVoid(asSystem(db(Notes).add({ orgId, text }))))
      }),
      CronJob.make("nightly", nightly ? "* * * * * *" : "0 3 1 6 *", { zone: "UTC" }, function* () {
        yield* withAll(post)
        yield* transact(() => Effect.asVoid(Jobs.offer({ name: nightly!, orgId: "b", text: "" })))
      })
    ]
  })
}

const by = (id: string, call: string, payload?: object) => ({ call, user: { id }, payload })
const byAda = (call: string) => by("ada", call, { orgId: "a", text: "text9" })
const ofBob = { id: 2, ...by("bob", "Write", { orgId: "b", text: "text2" }) }
const notes = [by("ada", "Write", { orgId: "a", text: "text1" }), ofBob]
const link = (org: string) => ({ call: "Shared", payload: { token: `link-${org}-7` } })

const check = Effect.fnUntraced(function* (
  calls: ReadonlyArray<object>,
  more = {},
  nightly?: string
) {
  const shows = ["notes"]
  const {
    access,
    coverage,
    exposed = [],
    finding,
    unmade,
    warnings
  } = yield* checkSeed(
    makeApp(nightly) as never,
    {
      replay: { seed: 1, nodes: 1, steps: [{ call: "Fill" }, ...calls] as never },
      exposures: { Shared: { shows }, Feed: { shows }, Misfile: { adds: ["digests"] }, ...more },
      fetch: () => new Response()
    },
    1
  )
  assert.isUndefined(finding?.detail ?? unmade)
  for (const each of calls) assert.hasAllKeys(coverage[Object(each).call], ["succeeded"])
  return {
    found: exposed.map(({ subject }) => subject),
    text: describe(access!).join("\n"),
    warnings
  }
})

long(it.live)(
  "[SIM71] [SIM72] data is followed into answers, requests, payloads, workflows and writes",
  () =>
    Effect.gen(function* () {
      const leaking = ["Prompt", "Cached", "PassOn", "RunPrompt", "Nested"]
      const { found, text } = yield* check([
        ...notes,
        link("wrong"),
        link("a"),
        ...[...leaking, "Misfile"].map(byAda)
      ])
      const expected = [...leaking, "Shared"].map((name) => `${name} mixes notes`)
      assert.sameMembers(found, [...expected, "Misfile mixes digests"])
      assert.include(
        text,
        `e.g. ada calls Prompt({"orgId":"a","text":"text9"}), through the handler of the queue jobs: "text2" from notes.text of another tenant is in a request to model.test`
      )
      assert.include(
        text,
        `a visitor calls Shared({"token":"link-wrong-7"}): shows notes.text "text2"`
      )
      const second = yield* check([...notes, link("a"), byAda("RunDigest")], {
        Shared: { shows: ["notes"], mixes: ["notes"] }
      })
      assert.deepStrictEqual(second.found, ["RunDigest mixes notes"])
      const stolen = { orgId: "a", text: { $stored: "notes", by: 2, path: ["_id"] } }
      const third = yield* check([...notes, by("ada", "RunCopy", stolen)])
      assert.deepStrictEqual(third.found, ["RunCopy mixes notes"])
    })
)

long(it.live)(
  "[SIM71] the content of an upload is followed, also into the jobs of a cron run",
  () =>
    Effect.gen(function* () {
      const calls = [
        ofBob,
        { id: 4, ...by("ada", "Send", { file: { name: "a", type: "text/csv" } }) },
        by("ada", "Import", { orgId: "a", file: { $result: 4, path: [] } })
      ]
      const { found, text } = yield* check(calls, { "the cron job nightly": {} }, "Prompt")
      assert.deepStrictEqual(found, ["the cron job nightly mixes notes"])
      assert.include(text, `"upload4" from notes.text`)
    })
)

long(
  it.live.each([
    [
      "work within one tenant, or for all",
      [
        ...notes,
        link("b"),
        by("ada", "Report"),
        ...["Own", "Outbox", "RunOwn", "RunCleanup"].map(byAda)
      ]
    ],
    ["a member of both tenants", [...notes, by("cleo", "Prompt", { orgId: "a", text: "" })]],
    ["a partner", [ofBob, by("dan", "Misfile", { orgId: "d", text: "text3" })]],
    ["what a feed publishes", [...notes, link("a"), byAda("Prompt"), { call: "Feed" }]]
  ] as const)
)("[SIM71] %s is no mix", ([, calls]) =>
  Effect.map(check(calls, {}, "Own"), ({ found }) => assert.deepStrictEqual(found, []))
)

long(it.live)("[SIM71] a token opens no other tenant, even with the id of its document", () =>
  Effect.gen(function* () {
    const noteId = { $stored: "notes", by: 2, path: ["_id"] }
    const foundWith = (token: string) =>
      check([...notes, { call: "SharedNote", payload: { token, noteId } }], {
        SharedNote: { shows: ["notes"] }
      })
    assert.deepStrictEqual((yield* foundWith("link-b-7")).found, [])
    assert.deepStrictEqual((yield* foundWith("link-a-7")).found, ["SharedNote mixes notes"])
  })
)

long(it.live)("[SIM81] a plain handler's cache shows documents that the call has not read", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual((yield* check([...notes, by("cleo", "Recent", {})])).found, [])
    const { found } = yield* check([...notes, by("ada", "Recent", {})])
    assert.deepStrictEqual(found, ["Recent shows notes.text"])
    const asked = [by("ada", "Recent", { text: "text2" }), by("ada", "Recent", {})]
    assert.deepStrictEqual((yield* check([...notes, ...asked])).found, [], "her own earlier words")
  })
)

long(it.live)("[SIM84] a draft is not public, although a feed publishes its field", () =>
  Effect.gen(function* () {
    const draft = by("bob", "Write", { orgId: "b", text: "text3", isDraft: true })
    const { found, warnings } = yield* check([...notes, draft, { call: "Feed" }, byAda("Prompt")])
    assert.deepStrictEqual(found, ["Prompt mixes notes"])
    assert.match(
      Object.values(warnings!).join(),
      /Feed shows notes.text of a document with isDraft: true/
    )
  })
)

long(it.live)("[SIM58] the table of rules has the users who call without signing up", () =>
  Effect.map(check(notes), ({ text }) => assert.match(text, /notes +read by its owner;/))
)
