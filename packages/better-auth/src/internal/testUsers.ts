/** Stores users for tests and checks: in one write, with ids that follow from the address, and without a hash (AC30). */
import type { Person, TestUser } from "@distri/core/cloud/TestUsers"
import { Database } from "@distri/core/database/node/Database"
import type { Fields } from "@distri/store/value/Value"
import type { DBFieldAttribute } from "better-auth/db"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type { Settings } from "./settings.ts"
import { asSystem } from "@distri/core/functions/System"

type Given = { readonly name: string; readonly [field: string]: unknown }
type Row = readonly [model: string, id: string, fields: object]

export const makeTestUsers = ({ decodeUser, models }: Settings) => {
  const store = Effect.fnUntraced(function* (given: Given, more: (userId: string) => Array<Row>) {
    const email = String(given["email"] ?? `${given.name}@example.com`).toLowerCase()
    const [id, sessionId] = [`user-${email}`, `session-${email}`]
    const now = yield* DateTime.now
    // A check sets its clocks ahead.
    const expiresAt = DateTime.toDate(DateTime.add(now, { years: 100 }))
    const rows: Array<Row> = [
      ["user", id, { emailVerified: true, ...given, email }],
      ["session", sessionId, { userId: id, expiresAt }],
      ...more(id)
    ]
    const operations = rows.map(([model, key, values]) => {
      const { definition, fields } = models[model]!
      const defaults = Record.map(fields, (field) => valueOf(field, key, DateTime.toDate(now)))
      const replace = { ...defaults, ...values } as Fields
      return {
        _tag: "UpdateDocument",
        collection: definition.collection,
        id: key,
        replace,
        upsert: true
      } as const
    })
    yield* asSystem((yield* Database).documents.execute({ _tag: "Batch", operations }))
    return decodeUser(JSON.stringify({ ...operations[0]!.replace, id, sessionId }))
  })
  return {
    add: (given: Given) => Effect.orDie(store(given, () => [])),
    signUp: ({ email, name }: Person, { length }: ReadonlyArray<TestUser>) =>
      store({ name, email }, (id) => (models["organization"] ? membership(id, length) : [])).pipe(
        Effect.map((user) => ({ ...user }))
      ),
    signOut: ({ sessionId }: TestUser) =>
      Database.use(({ documents }) =>
        documents.execute({
          _tag: "DeleteDocuments",
          collection: "auth-session",
          filter: { _id: String(sessionId) }
        })
      ).pipe(asSystem)
  }
}

/** A check calls no route of better-auth. So its first two users found an organization each, and the others join. */
const membership = (userId: string, number: number): Array<Row> => {
  // As every user does right after the sign-up, the fifth has none.
  if (number === 4) return []
  const organizationId = `organization-${number % 2}`
  const role = ["owner", "owner", "member", "admin"][number] ?? "member"
  const member: Row = ["member", `member-${userId}`, { organizationId, userId, role }]
  return number < 2 ? [["organization", organizationId, {}], member] : [member]
}

/** What a document gets for a field that nobody gives. */
export const valueOf = (
  { defaultValue, required, type }: DBFieldAttribute,
  id: string,
  now: Date
) => {
  const value = typeof defaultValue === "function" ? defaultValue() : defaultValue
  if (value !== undefined) return type === "json" ? JSON.stringify(value) : value
  if (required === false) return null
  if (typeof type !== "string") return type[0]
  return {
    string: id,
    number: 0,
    boolean: false,
    date: now,
    json: "{}",
    "string[]": [],
    "number[]": []
  }[type]
}
