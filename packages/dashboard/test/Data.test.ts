/** The routes of the page Data. */
import { Load } from "@distri/core"
import { editDocument } from "@distri/core/operator/editing"
import { OperatorName } from "@distri/core/operator/operatorName"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { long } from "../../harness/tags.ts"
import { Platform } from "../../gateway/test/support.ts"
import { isSecret } from "../src/protocol/secrets.ts"
import { hash, startData, ticket, withHistory } from "./dataSupport.ts"
import { send } from "./support.ts"

const test = (name: string, body: () => Generator<Effect.Effect<any, any, any>, void, any>) =>
  it.live(name, () => Effect.gen(body).pipe(Effect.scoped, Effect.provide(Platform)) as never)

const post = (url: string, edit: object, headers: Record<string, string> = {}) =>
  Effect.promise(async () => {
    const body = JSON.stringify(edit)
    const response = await fetch(`${url}/api/edit`, { method: "POST", body, headers })
    return { status: response.status, ...((await response.json()) as object) } as any
  })

const get = (url: string, path: string) =>
  Effect.map(send(url, `GET ${path}`), (reply) => JSON.parse(reply.slice(4)))

const updateOf = (rev: number, set: object) => ({
  _tag: "update",
  collection: "tickets",
  id: "t1",
  rev,
  set,
  unset: []
})

long(test)(
  "[DA44] [DA45] an edit is checked, meets a newer revision, and is logged without its values",
  function* () {
    const { logged, tickets, url } = yield* startData({ allowEdits: true })
    const { rev } = yield* get(url, "document?collection=tickets&id=t1")
    const wrong = yield* post(url, updateOf(rev, { status: "canceled", votes: -1 }))
    assert.strictEqual(wrong.status, 422)
    assert.deepStrictEqual(
      wrong.issues.map(({ path }: any) => path),
      [["status"], ["votes"]]
    )
    const at = { $date: "2026-01-31T12:00:00.000Z" }
    assert.strictEqual((yield* post(url, updateOf(rev, { subject: "private", at }))).status, 200)
    assert.include(yield* post(url, updateOf(rev, { votes: 1 })), { code: "RevisionMismatch" })
    const stored = Option.getOrThrow<any>(yield* tickets.get("t1")).document
    assert.deepStrictEqual(
      [stored.subject, stored.votes, stored.at],
      ["private", 0, new Date(at.$date)]
    )

    const org = yield* get(url, "document?collection=orgs&id=acme")
    yield* post(url, { _tag: "delete", collection: "orgs", id: "acme", rev: org.rev })
    assert.strictEqual(yield* tickets.count({}), 0)
    yield* post(url, { _tag: "add", collection: "auth-account", document: { _id: "a2" } })
    assert.deepStrictEqual(
      logged.filter((line: string) => line.startsWith("an operator")),
      [
        'an operator changes "at","subject" in "t1" of "tickets"',
        'an operator deletes "acme" of "orgs"',
        'an operator adds "a2" of "auth-account", unchecked'
      ]
    )
  }
)

long(test)("[DA4] allowCalls permits no edit, and no other site can make one", function* () {
  const add = { _tag: "add", collection: "orgs", document: { _id: "new" } }
  const calling = yield* startData({ allowCalls: true })
  assert.match((yield* post(calling.url, add)).detail, /read-only.*allowEdits/)
  const { client, url } = yield* startData({ allowEdits: true })
  for (const origin of ["http://localhost:1", "null"])
    assert.strictEqual((yield* post(url, add, { origin })).status, 403)
  assert.strictEqual(yield* client.documents.count("orgs"), 1)
})

long(test)(
  "[DA46] a secret of the accounts is masked, and cannot be searched, sorted or set",
  function* () {
    const { client, url } = yield* startData({ allowEdits: true })
    const accounts = "collection=auth-account"
    for (const path of [`documents?${accounts}`, `document?${accounts}&id=a1`]) {
      const reply = yield* send(url, `GET ${path}`)
      assert.include(reply, '"userId":"ada"')
      assert.notInclude(reply, hash)
    }
    const filters = [
      { $or: [{ password: { $prefix: "s" } }] },
      { $search: { text: "scrypt", fields: ["password"] } },
      { $near: { field: "password", vector: [1] } }
    ].map((filter) => `filter=${encodeURIComponent(JSON.stringify(filter))}`)
    for (const query of [...filters, "sort=-password"])
      for (const route of ["documents", "explain", "changes"])
        assert.match(yield* send(url, `GET ${route}?${accounts}&${query}`), /^403 .*is a secret/)
    const edit = { ...updateOf(1, { password: "mine" }), collection: "auth-account", id: "a1" }
    assert.strictEqual((yield* post(url, edit)).status, 403)

    const changes = yield* Effect.promise(() => fetch(`${url}/api/changes?${accounts}`))
    yield* client.documents.execute({
      _tag: "DeleteDocument",
      collection: "auth-account",
      id: "a1"
    })
    const events = yield* Effect.promise(async () => {
      let text = ""
      for await (const chunk of changes.body!.pipeThrough(new TextDecoderStream()))
        if ((text += chunk).includes("deleted")) break
      return text
    })
    assert.include(events, "password")
    assert.notInclude(events, hash)
  }
)

it.each([
  ["auth-session", "token", true],
  ["auth-account", "refreshToken", true],
  ["auth-account", "refreshTokenExpiresAt", false],
  ["auth-verification", "identifier", true],
  ["auth-apikey", "key", true],
  ["auth-twoFactor", "backupCodes", true],
  ["auth-jwks", "privateKey", true],
  ["auth-oauthApplication", "clientSecret", true],
  ["auth-ssoProvider", "oidcConfig", true],
  ["distri-auth-mails", "sealed", true],
  ["auth-user", "email", false],
  ["vouchers", "code", false]
])("[DA46] %s.%s is a secret: %s", (collection, field, expected) =>
  assert.strictEqual(isSecret(collection, field), expected)
)

long(test)("the shapes name the kind of each field and payload", function* () {
  const { url } = yield* startData()
  const { collections, references, services } = yield* get(url, "shapes")
  const { fields } = collections.find(({ name }: any) => name === "tickets").document
  assert.deepStrictEqual(
    fields.map(({ choices, isOptional, kind }: any) => `${kind}${isOptional ? "?" : ""}${choices}`),
    ["text", "text", "text", "choiceopen,closed", "number", "date", "text?", "json"]
  )
  assert.deepStrictEqual(
    services.map(({ payload }: any) => payload.kind),
    ["text", "text", "none"]
  )
  assert.include(references[0], { from: "tickets", path: "org", to: "orgs" })
})

const editOf = (length: number, item: string | number | Record<string, never>) => ({
  collection: "tickets",
  document: { ...ticket("t2"), tags: Array.from({ length }, () => item) }
})

long(test)(
  "[LI31] a large edit is refused before its copies or its issues fill the heap",
  function* () {
    const memory = {
      heapBytes: 48 * 2 ** 20,
      spare: () => ({ bytes: Infinity }),
      collect: () => {}
    }
    const { client, url } = yield* startData({ allowEdits: true }).pipe(
      Effect.provideService(Load, { ...(yield* Load), memory })
    )
    const add = (...tags: Parameters<typeof editOf>) =>
      post(url, { _tag: "add", ...editOf(...tags) })
    assert.include((yield* add(100_000, {})).detail, "more than 8 MiB of memory")
    assert.include((yield* add(270_000, 0)).detail, "over the limit of 524288 bytes")
    assert.lengthOf((yield* add(3000, 0)).issues, 1)
    const direct = editDocument(client, { _tag: "AddDocument", ...editOf(150_000, {}) })
    assert.include((yield* Effect.flip(direct)).message, "MiB of memory")
    yield* editDocument(client, { _tag: "AddDocument", ...editOf(20_000, "a") })
  }
)

long(test)("[TG10] an edit names the operator who has started the dashboard", function* () {
  const starting = startData({ allowEdits: true }, withHistory)
  const { url } = yield* Effect.provideService(starting, OperatorName, "grace")
  const document = { _id: "n", text: "a", isPinned: false }
  yield* post(url, { _tag: "add", collection: "notes", document })
  const { entries } = yield* get(url, "history?collection=notes&id=n")
  assert.strictEqual(entries[0].operator, "grace")
})
