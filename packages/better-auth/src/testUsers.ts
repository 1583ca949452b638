/** Stores users for tests and checks: in one write, with ids that follow from the address, and without a hash (AC30). */
import type { Person, TestUser } from "@distri/core/cloud/TestUsers"
import { Database } from "@distri/database/node/Database"
import type { Fields } from "@distri/store/value/Value"
import type { DBFieldAttribute } from "better-auth/db"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type { Settings } from "./settings.ts"
import { asSystem } from "@distri/functions/System"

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
  /** The program may have deleted an organization, or closed it by removing its members. */
  const isRunning = Effect.fnUntraced(
    function* (organizationId: string) {
      const { documents } = yield* Database
      const has = (model: string, filter: Fields) =>
        Effect.map(
          documents.count(models[model]!.definition.collection, filter),
          (count) => count > 0
        )
      return (
        (yield* has("organization", { _id: organizationId })) &&
        (yield* has("member", { organizationId }))
      )
    },
    (reading) => asSystem(reading)
  )
  return {
    add: (given: Given) => Effect.orDie(store(given, () => [])),
    signUp: Effect.fnUntraced(function* ({ email, name }: Person, others: ReadonlyArray<TestUser>) {
      const { length } = others
      const isJoinable =
        models["organization"] && length >= 2 && (yield* isRunning(organizationOf(length)))
      const rows = (id: string) =>
        models["organization"] ? membership(id, length, !!isJoinable) : []
      return { ...(yield* store({ name, email }, rows)) }
    }),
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

const organizationOf = (number: number) => `organization-${number % 2}`

/**
 * A check calls no route of better-auth. So its first two users found an organization each, and the others join.
 * If theirs is gone, they found a new one.
 */
const membership = (userId: string, number: number, isJoinable: boolean): Array<Row> => {
  // As every user does right after the sign-up, the fifth has none.
  if (number === 4) return []
  const organizationId = isJoinable ? organizationOf(number) : `organization-${number}`
  const role = !isJoinable ? "owner" : number === 3 ? "admin" : "member"
  const member: Row = ["member", `member-${userId}`, { organizationId, userId, role }]
  // With texts of their own, a check can tell which field a result shows.
  const texts = { name: `Company${number}`, slug: `company-${number}` }
  return isJoinable ? [member] : [["organization", organizationId, texts], member]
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
