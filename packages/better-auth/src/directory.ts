/**
 * Finds and describes accounts for an operator (DA37, DA38).
 *
 * Each read has a limit, and all but the search by name have an index. A result is built from named fields, so no secret gets into it. Nothing
 * is decoded, because an operator most needs to see the account that does not fit.
 */
import {
  AccountNotFound,
  detailsMax,
  type ListUsers,
  type UserDetails,
  type UserSummary
} from "@distri/features/admin/services/UserServices"
import type { Documents } from "@distri/database/protocol/Documents"
import type * as Service from "@distri/rpc/service/Service"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Models } from "./models.ts"
import { isLent } from "./users.ts"

const collection = "auth-user"

/** A visitor chooses most of these texts, and may make them long. */
const textOf = (value: unknown) => (typeof value === "string" ? value.slice(0, 256) : undefined)
const timeOf = (value: unknown) => (value instanceof Date ? value.toISOString() : undefined)

export const summaryOf = (user: Fields): UserSummary => ({
  id: String(user["_id"]),
  email: textOf(user["email"]) ?? "",
  name: textOf(user["name"]) ?? "",
  isVerified: user["emailVerified"] === true,
  isBanned: user["banned"] === true,
  role: textOf(user["role"]),
  createdAt: timeOf(user["createdAt"])
})

const findAll = (documents: Documents, model: string, filter: Fields, limit = detailsMax) =>
  Effect.map(documents.read({ collection: `auth-${model}`, filter }, { limit }), ({ found }) =>
    found.map(({ document }) => document)
  )

/** By its id, or else by its address, which better-auth stores in lower case. */
export const findUser = Effect.fnUntraced(function* (documents: Documents, text: string) {
  for (const filter of [{ _id: text }, { email: text.trim().toLowerCase() }]) {
    const [user] = yield* findAll(documents, "user", filter as Fields, 1)
    if (user !== undefined) return user
  }
  return yield* new AccountNotFound({
    message: `no account has the id or address ${JSON.stringify(text)}; "distri users --search TEXT" finds one`
  })
})

/** The reads whose results follow each other. None has an account of an earlier one. */
const queriesOf = (search: string) => {
  if (search === "") return [{ collection, sort: [["createdAt", -1]] } as const]
  const [email, _id] = [{ $prefix: search.toLowerCase() }, { $ne: search }]
  // An index of names would cost every application memory, for a search that few make.
  const byName = { name: { $contains: search }, _id, $nor: [{ email }] }
  return [
    { collection, filter: { _id: search } },
    { collection, filter: { email, _id }, sort: [["email", 1]] } as const,
    ...(search.includes("@") ? [] : [{ collection, filter: byName }])
  ]
}

/** A cursor is the number of a query, a dot, and that query's own cursor. */
export const listUsers = Effect.fnUntraced(function* (
  documents: Documents,
  { cursor = "0.", limit = 50, search = "" }: Service.Payload<typeof ListUsers>
) {
  const queries = queriesOf(search.trim())
  const users: Array<UserSummary> = []
  const first = Number.parseInt(cursor) || 0
  for (const [at, query] of queries.entries()) {
    if (at < first) continue
    const isFull = users.length === limit
    const { found, next } = yield* documents.read(query, {
      limit: isFull ? 1 : limit - users.length,
      cursor: (at === first && cursor.slice(2)) || undefined
    })
    if (isFull && found.length > 0) return { users, next: `${at}.` }
    users.push(...found.map(({ document }) => summaryOf(document)))
    if (next !== undefined) return { users, next: `${at}.${next}` }
  }
  return { users }
})

/** Newest first, and without those that are lent to an operator. */
export const sessionsOf = (documents: Documents, userId: string) =>
  documents
    .read(
      { collection: "auth-session", filter: { userId }, sort: [["createdAt", -1]] },
      { limit: detailsMax }
    )
    .pipe(
      Effect.catchTag("SortTooLarge", () =>
        documents.read({ collection: "auth-session", filter: { userId } }, { limit: detailsMax })
      ),
      Effect.map(({ found }) => found.map(({ document }) => document).filter((one) => !isLent(one)))
    )

export const describeUser = Effect.fnUntraced(function* (
  documents: Documents,
  models: Models,
  text: string
) {
  const user = summaryOf(yield* findUser(documents, text))
  const owned = (model: string, field = "userId") =>
    models[model] ? findAll(documents, model, { [field]: user.id }) : Effect.undefined
  const members = models["organization"] && (yield* owned("member"))
  const providers = (yield* owned("account"))!.map(({ providerId }) =>
    providerId === "credential" ? "password" : String(providerId)
  )
  const passkeys = (yield* owned("passkey"))?.map(() => "passkey") ?? []
  return {
    ...user,
    organizations:
      members &&
      (yield* Effect.forEach(members, (one) => membershipOf(documents, one), { concurrency: 8 })),
    sessions: (yield* sessionsOf(documents, user.id)).map((session) => ({
      id: String(session["_id"]),
      createdAt: timeOf(session["createdAt"]),
      expiresAt: timeOf(session["expiresAt"]),
      address: textOf(session["ipAddress"]) || undefined,
      browser: textOf(session["userAgent"]) || undefined
    })),
    apiKeys: (yield* owned("apikey", "referenceId"))?.map((key) => ({
      id: String(key["_id"]),
      name: textOf(key["name"]),
      isEnabled: key["enabled"] !== false,
      usedAt: timeOf(key["lastRequest"]),
      expiresAt: timeOf(key["expiresAt"])
    })),
    logins: [...new Set([...providers, ...passkeys])]
  } satisfies UserDetails
})

const membershipOf = (documents: Documents, { organizationId, role }: Fields) =>
  Effect.map(documents.get("auth-organization", String(organizationId)), (found) => ({
    id: String(organizationId),
    name: textOf(Option.getOrUndefined(found)?.document["name"]) ?? "",
    role: textOf(role) ?? ""
  }))
