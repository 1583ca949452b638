import { apiKey } from "@better-auth/api-key"
import { Collection, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { admin } from "better-auth/plugins/admin"
import { organization } from "better-auth/plugins/organization"
import { Array as Arrays, Effect, Schema } from "effect"
import { expectTypeOf } from "vitest"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { emailAndPassword, Me, password, start, test } from "./program.ts"

const longText = "a".repeat(5000)
const halfAnEmoji = "\ud83d"

const person = (name: string, fields?: object) => ({
  name,
  email: `${name}@example.com`,
  password,
  ...fields
})

/** The status, and the field that a refusal names. */
const outcome = Effect.map(({ json, status }: { readonly json: any; readonly status: number }) =>
  status === 200 ? "200" : `${status} ${json.field}`
)

long(test)(
  "[AC32] what better-auth writes fits the schema, or is refused with its field",
  function* () {
    const additionalFields = {
      age: { type: "number", required: false },
      born: { type: "date", required: false },
      prefs: { type: "json", required: false }
    } as const
    const auth = BetterAuth.make(Me, {
      emailAndPassword,
      user: { additionalFields },
      plugins: [organization()]
    })
    const { auth: post, documents, onNode } = yield* start(auth)
    const { login } = yield* post("/sign-up/email", person("ada", { age: "42", prefs: 7 }))
    for (const [path, body, field] of [
      ["/sign-up/email", person("bo", { age: "old" }), "age"],
      ["/sign-up/email", person("bo", { born: "soon" }), "born"],
      ["/sign-up/email", person("bo", { name: halfAnEmoji }), "name"],
      ["/sign-up/email", person("bo", { email: `${longText}@example.com` }), "email"],
      ["/update-user", { age: [] }, "age"],
      ["/update-user", { name: null }, "name"],
      ["/update-user", { name: halfAnEmoji }, "name"],
      ["/organization/create", { name: "A", slug: longText }, "slug"],
      ["/organization/create", { name: "A", slug: halfAnEmoji }, "slug"]
    ] as const)
      assert.equal(yield* outcome(post(path, body, login)), `400 ${field}`)
    const { found } = yield* Collection.over(documents, auth.collections.user).read({})
    assert.deepEqual(
      found.map(({ document: { age, name, prefs } }) => [name, age, prefs]),
      [["ada", 42, "7"]]
    )

    const create = outcome(post("/organization/create", { name: "A", slug: "a" }, login))
    const both = yield* Effect.all([create, create], { concurrency: 2 })
    assert.sameMembers(
      both.map((text) => text.slice(0, 3)),
      ["200", "400"]
    )
    const again = auth.use(async ({ $context }) => {
      const data = { name: "A", slug: "a", createdAt: new Date() }
      await (await $context).adapter.create({ model: "organization", data })
    })
    assert.equal((yield* Effect.flip(onNode(again))).body?.["field"], "slug")
  }
)

long(test)("[AC32] a text is stored as what it means, or refused", function* () {
  const additionalFields = {
    age: { type: "number", required: false },
    born: { type: "date", required: false },
    news: { type: "boolean", required: false },
    prefs: { type: "json", required: false },
    tier: { type: ["a", "b"] as Array<"a" | "b">, required: false },
    seats: { type: "number", required: true, defaultValue: 1 }
  } as const
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, user: { additionalFields } }))
  const { login } = yield* node.signUp("ada")
  const read = Effect.map(node.auth("/get-session", undefined, login), ({ json }) => json.user)
  const refused = "400"
  const cases = [
    ["born", "1990-02-31", refused],
    ["born", "03.02.1990", refused],
    ["born", "foo 1", refused],
    ["born", "1990-02-03T10:00", "1990-02-03T10:00:00.000Z"],
    ["born", "", null],
    ["tier", "c", refused],
    ["tier", "b", "b"],
    ["tier", "", null],
    ["prefs", "hello", "hello"],
    ["prefs", "[1]", [1]],
    ["age", "9007199254740993", refused],
    ["age", "0x10", refused],
    ["age", "-1.5", -1.5],
    ["age", "", null],
    ["seats", "", refused],
    ["news", "on", true],
    ["news", "0", false],
    ["news", "", null]
  ] as const
  const results = yield* Effect.forEach(cases, ([key, text]) =>
    Effect.gen(function* () {
      const reply = yield* outcome(node.auth("/update-user", { [key]: text }, login))
      return [key, text, reply === `400 ${key}` ? refused : (yield* read)[key]]
    })
  )
  assert.deepEqual<unknown>(results, cases)

  const set = { tier: "c" }
  yield* node.documents.execute({
    _tag: "UpdateDocuments",
    collection: "auth-user",
    filter: {},
    set
  })
  assert.equal(yield* outcome(node.auth("/update-user", { name: "Ada" }, login)), "200")
  assert.include(yield* read, set)
})

const Pictured = User.make(
  "Me",
  Schema.Struct({
    id: Schema.String,
    sessionId: Schema.String,
    name: Schema.NonEmptyString,
    image: Schema.optional(Schema.String),
    emailVerified: Schema.Literal(true)
  })
)

test("[AC33] no sign-up or change makes a user whose calls would fail", function* () {
  const { auth: post, documents } = yield* start(BetterAuth.make(Pictured, { emailAndPassword }))
  const { login } = yield* post("/sign-up/email", person("ada"))
  for (const fields of [
    { name: longText },
    { name: "" },
    { image: `data:image/png;base64,${longText}` }
  ]) {
    const expected = `400 ${Object.keys(fields)}`
    assert.equal(yield* outcome(post("/sign-up/email", person("bo", fields))), expected)
    assert.equal(yield* outcome(post("/update-user", fields, login)), expected)
  }
  const set = { name: longText, image: longText }
  yield* documents.execute({ _tag: "UpdateDocuments", collection: "auth-user", filter: {}, set })
  assert.equal(yield* outcome(post("/update-user", { name: "ada" }, login)), "200")

  const other = yield* start(BetterAuth.make(Me, { emailAndPassword }))
  assert.equal(
    yield* outcome(other.auth("/sign-up/email", person("bo", { image: longText }))),
    "200"
  )
})

test("[AC33] a refusal does not tell whether an address has an account", function* () {
  const { auth: post, signUp } = yield* start(
    BetterAuth.make(Pictured, {
      emailAndPassword: { ...emailAndPassword, autoSignIn: false },
      user: { additionalFields: { age: { type: "number", required: false } } }
    })
  )
  assert.equal(yield* outcome(signUp("ada")), "200")
  for (const fields of [{ name: longText }, { age: "old" }])
    for (const name of ["ada", "bo"])
      assert.equal(
        yield* outcome(post("/sign-up/email", person(name, fields))),
        `400 ${Object.keys(fields)}`
      )
})

long(test)(
  "[AC33] a sign-up with a taken address is answered as one with a new address",
  function* () {
    const additionalFields = {
      born: { type: "date", required: false },
      prefs: { type: "json", required: false },
      handle: { type: "string", required: false, unique: true },
      badge: { type: "number", required: false, unique: true, returned: false }
    } as const
    const { auth: post, documents } = yield* start(
      BetterAuth.make(Me, {
        emailAndPassword: { ...emailAndPassword, requireEmailVerification: true },
        mail: () => {},
        user: { additionalFields }
      })
    )
    const signUp = (name: string, fields: object) => post("/sign-up/email", person(name, fields))
    yield* signUp("ada", { handle: "a", badge: 1 })
    for (const fields of [
      { handle: "a" },
      { badge: "1" },
      { handle: longText },
      { born: "1990-02-31" },
      { image: halfAnEmoji }
    ]) {
      const [taken, free] = [yield* signUp("ada", fields), yield* signUp("bo", fields)]
      assert.equal(free.json.field, Object.keys(fields)[0])
      assert.deepEqual([taken.status, taken.json], [400, free.json])
    }
    for (const name of ["ada", "bo"]) {
      const { json } = yield* signUp(name, { handle: "b", born: "1990-02-03", prefs: "7" })
      assert.include(json.user, { handle: "b", born: "1990-02-03T00:00:00.000Z", prefs: 7 })
      assert.notProperty(json.user, "badge")
    }
    assert.equal(yield* documents.count("auth-user"), 2)
    assert.equal(yield* documents.count("auth-user", { email: "ada@example.com", handle: "a" }), 1)
  }
)

test("[AC21] a plugin's model gains fields, from its options and from another plugin", function* () {
  const old = yield* start(BetterAuth.make(Me, { emailAndPassword, plugins: [organization()] }))
  yield* old.auth(
    "/organization/create",
    { name: "A", slug: "a" },
    (yield* old.signUp("ada")).login
  )
  const additionalFields = {
    title: { type: "string" },
    since: { type: "date", defaultValue: () => new Date() },
    level: { type: "number", defaultValue: 1 }
  } as const
  const { collections } = BetterAuth.make(Me, {
    plugins: [
      { id: "billing", schema: { organization: { fields: { customer: { type: "string" } } } } },
      organization({ schema: { member: { additionalFields } } })
    ]
  })
  type Member = typeof collections.member.document.Type
  expectTypeOf<Member["title"]>().toEqualTypeOf<string | null | undefined>()
  expectTypeOf<Member["level"]>().toEqualTypeOf<number>()
  const members = yield* Collection.over(old.documents, collections.member).read({})
  assert.include(members.found[0]!.document, { role: "owner", level: 1 })
  const { found } = yield* Collection.over(old.documents, collections.organization).read({})
  assert.lengthOf(found, 1)
})

test("[AC22] an organisation goes with its API keys", function* () {
  const plugins = [organization(), apiKey({ references: "organization" })]
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, plugins }))
  const { login } = yield* node.signUp("ada")
  const { json } = yield* node.auth("/organization/create", { name: "A", slug: "a" }, login)
  const ofIt = { organizationId: json.id }
  assert.equal((yield* node.auth("/api-key/create", ofIt, login)).status, 200)
  yield* node.auth("/organization/delete", ofIt, login)
  assert.equal(yield* node.documents.count("auth-apikey"), 0)
})

test("[RF3] an organisation goes with the program's documents that refer to it", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [organization()] })
  class Notes extends Collection.make("notes", {
    document: Schema.Struct({ _id: Schema.String, organizationId: Schema.String }),
    references: { organizationId: { to: auth.collections.organization, onDelete: "cascade" } },
    open: true
  }) {}
  const node = yield* start(auth, { collections: [Notes] })
  const { login } = yield* node.signUp("ada")
  const { json } = yield* node.auth("/organization/create", { name: "A", slug: "a" }, login)
  const ofIt = { organizationId: json.id }
  yield* Collection.over(node.documents, Notes).add(ofIt)
  yield* node.auth("/organization/delete", ofIt, login)
  assert.equal(yield* node.documents.count("notes"), 0)
})

function* withAdmin() {
  const links: Array<string> = []
  const auth = BetterAuth.make(Me, {
    emailAndPassword,
    mail: ({ url }) => void links.push(url),
    user: { changeEmail: { enabled: true, updateEmailWithoutVerification: true } },
    plugins: [admin({ defaultRole: "admin" }), organization({ membershipLimit: 20_000 })]
  })
  const node = yield* start(auth, { databaseLimits: { maxScanned: 10_000 } })
  const { json, login } = yield* node.signUp("ada")
  const createdAt = new Date()
  const fill = (collection: string, count: number, make: (id: string) => object) =>
    Effect.forEach(Arrays.chunksOf(Arrays.range(1, count), 100), (numbers) => {
      const operations = numbers.map((n) => {
        const _id = String(n).padStart(5, "0")
        const document = { _id, createdAt, updatedAt: createdAt, ...make(_id) }
        return { _tag: "AddDocument", collection, document } as const
      })
      return node.documents.execute({ _tag: "Batch", operations })
    })
  const expiresAt = new Date(+createdAt + 86_400_000)
  return {
    ...node,
    fill,
    links,
    login,
    userId: json.user.id as string,
    list: (query: string) => node.auth(`/admin/list-users?${query}`, undefined, login),
    addUsers: (count: number) =>
      fill("auth-user", count, (id) => ({ name: id, email: `${id}@b.org`, emailVerified: true })),
    addSessions: (count: number) =>
      fill("auth-session", count, (token) => ({ token, userId: json.user.id, expiresAt }))
  }
}

test("[AC44] a new password or address ends the reset links of that user", function* () {
  const { auth, documents, links, signIn, signUp, userId } = yield* withAdmin()
  const link = (name: string) =>
    Effect.map(auth("/request-password-reset", { email: `${name}@example.com` }), () =>
      new URL(links.at(-1)!).pathname.split("/").at(-1)
    )
  const reset = (token?: string) =>
    Effect.map(auth("/reset-password", { token, newPassword: password }), ({ status }) => status)
  const asAda = (path: string, body: object) =>
    Effect.flatMap(signIn("ada"), ({ login }) => outcome(auth(path, body, login)))
  yield* signUp("bo")
  const ofBo = yield* link("bo")
  const resetAgain = Effect.flatMap(link("ada"), reset)
  const filter = { userId }
  for (const change of [
    resetAgain,
    Effect.andThen(
      documents.execute({ _tag: "DeleteDocuments", collection: "auth-account", filter }),
      resetAgain
    ),
    asAda("/change-password", { currentPassword: password, newPassword: password }),
    asAda("/change-email", { newEmail: "new@example.com" })
  ] as Array<Effect.Effect<unknown, unknown>>) {
    const earlier = yield* link("ada")
    assert.equal(String(yield* change), "200")
    assert.equal(yield* reset(earlier), 400)
  }
  assert.equal(yield* reset(ofBo), 200)
})

long(test)(
  "[AC22] an admin goes with the sessions in which they act as another user",
  function* () {
    const { auth, login, signUp, userId, who } = yield* withAdmin()
    const [bo, otherAdmin] = [yield* signUp("bo"), yield* signUp("cy")]
    yield* auth("/admin/set-role", { userId: bo.json.user.id, role: "user" }, login)
    const reply = yield* auth("/admin/impersonate-user", { userId: bo.json.user.id }, login)
    const asBo = { cookie: reply.login.cookie.replaceAll(/[^ ]+=; /g, "") }
    assert.equal(yield* who(asBo), "bo@example.com")
    yield* auth("/admin/remove-user", { userId }, otherAdmin.login)
    assert.deepEqual([yield* who(asBo), yield* who(bo.login)], [401, "bo@example.com"])
  }
)

long(test)(
  "[AC34] all other sessions are listed and ended, and a list that fails is not empty",
  function* () {
    const { addSessions, auth, documents, list, login } = yield* withAdmin()
    yield* addSessions(1050)
    assert.lengthOf((yield* auth("/list-sessions", undefined, login)).json, 1051)
    yield* auth("/revoke-other-sessions", {}, login)
    assert.equal(yield* documents.count("auth-session"), 1)
    for (const query of ["sortBy=nmae", "limit=-1", "filterField=nmae&filterValue=a"])
      assert.equal((yield* list(query)).status, 400)
  }
)

long(test)("[AC34] lists and resets work beyond what one read may match", function* () {
  const { addSessions, addUsers, auth, documents, fill, links, list, login } = yield* withAdmin()
  yield* addUsers(10_050)
  const names = (query: string) =>
    Effect.map(list(`limit=2&${query}`), ({ json }) => [
      ...json.users.map(({ name }: { name: string }) => name),
      json.total
    ])
  assert.deepEqual(yield* names("sortBy=name&sortDirection=desc&offset=1"), [
    "10050",
    "10049",
    10_051
  ])
  assert.deepEqual(yield* names("searchOperator=ends_with&searchValue=.org"), [
    "00001",
    "00002",
    10_050
  ])
  assert.lengthOf((yield* list("")).json.users, 100)

  const { json } = yield* auth("/organization/create", { name: "A", slug: "a" }, login)
  const ofIt = { organizationId: json.id }
  yield* fill("auth-member", 10_050, (userId) => ({
    ...ofIt,
    userId,
    role: userId === "10050" ? "owner" : "member"
  }))
  const members = yield* auth("/organization/list-members", undefined, login)
  assert.equal(members.json.members?.length, 10_051)
  assert.equal(yield* outcome(auth("/organization/leave", ofIt, login)), "200")

  const expiresAt = new Date(Date.now() + 86_400_000)
  yield* fill("auth-verification", 10_050, (value) => ({ identifier: value, value, expiresAt }))
  yield* addSessions(10_050)
  assert.equal(yield* outcome(auth("/admin/remove-user", { userId: "00001" }, login)), "200")
  yield* auth("/request-password-reset", { email: "ada@example.com" })
  const token = new URL(links[0]!).pathname.split("/").at(-1)
  assert.equal((yield* auth("/reset-password", { token, newPassword: password })).status, 200)
  assert.equal(yield* documents.count("auth-session"), 0)
})
