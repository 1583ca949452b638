import { apiKey } from "@better-auth/api-key"
import { asSystem, Client, Collection, db, Mutation, Query } from "@distri/core"
import { TestCloud } from "@distri/simulation"
import { assert } from "@effect/vitest"
import { organization } from "better-auth/plugins/organization"
import { username } from "better-auth/plugins/username"
import { Array as Arrays, Effect, Layer, Schema, Stream } from "effect"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expectTypeOf } from "vitest"
import { newFolder } from "../../harness/newFolder.ts"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { bearer, emailAndPassword, live, Me, password, start, test } from "./program.ts"

live(
  "[AC21] db reads the models, typed and live, and their rules do not bind better-auth",
  function* () {
    const auth = BetterAuth.make(Me, {
      emailAndPassword,
      user: {
        modelName: "people",
        fields: { name: "full_name" },
        additionalFields: { age: { type: "number", required: false } }
      },
      plugins: [organization(), apiKey()]
    })
    const { member: Members, user: Users } = auth.collections
    expectTypeOf<typeof Users.document.Type.age>().toEqualTypeOf<number | null | undefined>()
    expectTypeOf<typeof Members.document.Type.role>().toEqualTypeOf<string>()
    expectTypeOf<typeof auth.collections.apikey.document.Type.createdAt>().toEqualTypeOf<Date>()
    const Names = Query.make("Names", { user: Me, success: Schema.String })
    const Join = Mutation.make("Join", { user: Me })
    const handlers = Layer.mergeAll(
      Names.toLayer(function* () {
        const users = yield* db(Users).find({ sort: [["name", 1]] })
        return `${users.map(({ name }) => name)} in ${(yield* asSystem(db(Members).find())).map(({ role }) => role)}`
      }),
      Join.toLayer(function* () {
        const member = {
          userId: (yield* Me).id,
          organizationId: "acme",
          role: "owner",
          createdAt: new Date(0)
        }
        yield* Effect.orDie(asSystem(db(Members).add(member)))
      }),
      Users.rules(Me, { read: () => Effect.succeed({ age: 36 }) })
    )
    const signUp = (name: string, age: number) =>
      auth.use(({ api }) =>
        api.signUpEmail({ body: { name, age, email: `${name}@example.com`, password } })
      )
    yield* Effect.gen(function* () {
      const [client, asAda] = [yield* Client, Me.as(yield* auth.addUser({ name: "ada", age: 36 }))]
      yield* asAda(client.call(Join, undefined))
      yield* signUp("eve", 1)
      const seen = client.live(Names, undefined).pipe(
        Stream.tap(() => Effect.ignore(signUp("bob", 36))),
        Stream.map(({ value }) => value),
        Stream.take(2)
      )
      assert.deepEqual(yield* asAda(Stream.runCollect(seen)), ["ada in owner", "ada,bob in owner"])
    }).pipe(Effect.provide(TestCloud.layer([Names, Join], auth.layer, handlers)))
  }
)

long(test)(
  "[AC21] a release with more plugins and fields runs beside the old, on its documents",
  function* () {
    const before = BetterAuth.make(Me, { emailAndPassword })
    const old = yield* start(before)
    const [{ login }] = [yield* old.signUp("ada"), yield* old.signUp("bob")]
    const auth = BetterAuth.make(Me, {
      emailAndPassword,
      user: {
        additionalFields: {
          plan: { type: "string", defaultValue: "free" },
          city: { type: "string" }
        }
      },
      plugins: [organization(), username()]
    })
    const next = yield* start(auth, { seeds: [old.address] })
    const headers = new Headers(login)
    const onNext = auth.use(async ({ api }) => {
      assert.include((await api.getSession({ headers }))!.user as object, {
        plan: "free",
        city: null
      })
      await api.createOrganization({ headers, body: { name: "A", slug: "a" } })
      await api.updateUser({ headers, body: { username: "ada" } })
    })
    yield* next.onNode(onNext)
    yield* old.onNode(before.use(({ api }) => api.updateUser({ headers, body: { name: "Ada" } })))
    const users = Collection.over(next.documents, auth.collections.user)
    assert.lengthOf((yield* users.read({})).found, 2)
    const taken = yield* Effect.flip(users.updateOne({ name: "bob" }, { set: { username: "ada" } }))
    assert.equal(taken._tag, "DuplicateKey")
  }
)

long(test)(
  "[AC22] a user goes with all that refers to it, and increments are not lost",
  function* () {
    const auth = BetterAuth.make(Me, {
      user: { additionalFields: { visits: { type: "number" } } },
      plugins: [organization()]
    })
    const { documents, onNode } = yield* start(auth)
    const { id } = yield* onNode(auth.addUser({ name: "adé" }))
    const scenario = auth.use(async ({ $context, api }) => {
      const { adapter, internalAdapter } = await $context
      assert.isNull(await adapter.findOne(named("ade")))
      const visit = () =>
        adapter.transaction((tx) => tx.incrementOne({ ...named("ADÉ"), increment: { visits: 1 } }))
      await Promise.all(Arrays.makeBy(20, visit))
      assert.include(await internalAdapter.findUserById(id), { visits: 20 } as object)
      await api.createOrganization({ body: { name: "A", slug: "a", userId: id } })
      await Promise.all(Arrays.makeBy(120, () => internalAdapter.createSession(id)))
      await internalAdapter.deleteUser(id)
    })
    yield* onNode(scenario)
    const count = (model: string) => documents.count(`auth-${model}`)
    assert.deepEqual(
      yield* Effect.forEach(["user", "session", "member", "organization"], count),
      [0, 0, 0, 1]
    )
  }
)

function* crowd() {
  let mails = 0
  const auth = BetterAuth.make(Me, {
    emailAndPassword,
    emailVerification: { sendOnSignUp: true },
    mail: () => void mails++,
    rateLimit: { enabled: true, customRules: { "/sign-in/email": { max: 3, window: 3600 } } }
  })
  const first = yield* start(auth, {}, { trustProxy: 1 })
  const other = start(auth, { seeds: [first.address] }, { trustProxy: 1 })
  const nodes = [first, ...(yield* Effect.all([other, other], { concurrency: 2 }))]
  const replies = yield* Effect.all(
    Arrays.makeBy(20, (n) => nodes[n % 3]!.signUp("ada", from(`192.0.2.${n}`))),
    { concurrency: 20 }
  )
  assert.deepEqual(replies.map(({ status }) => status).toSorted(), [200, ...Array(19).fill(422)])
  for (const model of ["user", "account", "session"])
    assert.equal(yield* first.documents.count(`auth-${model}`), 1)
  assert.equal(mails, 1)
  assert.notMatch(nodes.flatMap(({ logs }) => logs).join(), /better-auth/)
  for (const { who } of nodes)
    assert.equal(yield* who(replies.find(({ status }) => status === 200)!.login), "ada@example.com")

  const logins = yield* Effect.forEach(["1::1", "1::2", "1::3", "1::4", "2::1"], (end, n) =>
    nodes[n % 3]!.signIn("ada", {
      ...from(`192.0.2.${n}, 2001:db8:${end}`),
      "distri-address": `192.0.2.${n}`
    })
  )
  assert.deepEqual(
    logins.map(({ status }) => status),
    [200, 200, 200, 429, 200]
  )
}
long(test)(
  "[AC23] [AC29] three nodes make one account of twenty sign-ups, and share the limits",
  crowd
)
long(live)("[AC23] and so they do over sockets", crowd)

long(live)(
  "[AC28] neither the data folder nor the output has a password, or anything that logs in",
  function* () {
    const data = yield* newFolder
    let link = ""
    const mail = ({ url }: BetterAuth.Mail) => void (link = url)
    const node = yield* start(
      BetterAuth.make(Me, { emailAndPassword: { enabled: true }, mail, plugins: [apiKey()] }),
      { data }
    )
    const { headers, json, login } = yield* node.signUp("ada")
    assert.equal((yield* node.signIn("ada")).status, 200)
    yield* node.signUp("ada")
    yield* node.auth("/sign-in/email", `{"password": ${password}}`)
    yield* node.auth("/request-password-reset", { email: "ada@example.com" })
    const { key } = (yield* node.auth("/api-key/create", {}, login)).json
    const files = globSync(join(data, "**"), { withFileTypes: true }).filter((file) =>
      file.isFile()
    )
    const copy = [
      ...files.map((file) => readFileSync(join(file.parentPath, file.name), "latin1")),
      ...node.logs
    ].join()
    const secrets = [
      password.slice(0, 9),
      key,
      new URL(link).pathname.split("/").at(-1),
      headers.get("set-auth-token")!.split(".")[1]
    ]
    assert.deepEqual(
      [json.token, ...secrets].map((text) => copy.includes(text)),
      [true, false, false, false, false]
    )
    assert.equal(yield* node.who(bearer(json.token)), 401)
    assert.isNull((yield* node.auth("/get-session", undefined, bearer(json.token))).json)
    assert.equal(
      (yield* Effect.flip(node.client.documents.count("auth-account")))._tag,
      "NotAuthorized"
    )
  }
)

const from = (address: string) => ({ "x-forwarded-for": address })

const named = (value: string) => ({
  model: "user",
  where: [{ field: "name", value, mode: "insensitive" as const }]
})
