/**
 * Ends reset links together with a password or an address, other sessions together with a password, and impersonations
 * together with their admin (AC22, AC44, AC51, AC52).
 *
 * No index finds links or impersonations, and a transaction may not search a whole collection. So they are found
 * outside of it, and deleted in it.
 */
import type { DBAdapter, Where } from "better-auth/adapters"
import { APIError } from "better-auth/api"
import * as Arrays from "effect/Array"
import type { Models } from "./models.ts"
import { isLoginByMail, noteProvenHash, ownSessionId, provenHash } from "./promises.ts"

type Row = Readonly<Record<string, any>>
type Write = { readonly model: string; readonly where: Array<Where> }

const makeEndings = (committed: DBAdapter, models: Models) => {
  const findAll = ({ model, where }: Write) =>
    committed.findMany<Row>({ model, where, limit: Infinity })

  /** Runs `write`, and deletes each document of `model` whose `field` is one of `userIds`. */
  const ending =
    (model: string, field: string) =>
    async <A>(adapter: DBAdapter, userIds: Array<string>, write: (tx: DBAdapter) => Promise<A>) => {
      const found = userIds.length > 0 ? await findAll({ model, where: among(field, userIds) }) : []
      if (found.length === 0) return write(adapter)
      return adapter.transaction(async (tx) => {
        const result = await write(tx as DBAdapter)
        for (const ids of Arrays.chunksOf(idsOf(found), 1000))
          await tx.deleteMany({ model, where: among("id", ids) })
        return result
      })
    }
  // The identifier is a hash, so a link cannot be told from the user's other tokens, such as that of a trusted device.
  const endingLinks = ending("verification", "value")
  const endingImpersonations = ending("session", "impersonatedBy")

  /** A reset or a magic link proves the address. Whoever had set up the unverified account may be somebody else (AC52). */
  const endUnprovenLogins = async (tx: DBAdapter, userIds: Array<string>) => {
    const users = await findAll({ model: "user", where: among("id", userIds) })
    const ids = idsOf(users.filter((user) => user["emailVerified"] !== true))
    if (ids.length === 0) return
    const others: Where = { field: "providerId", operator: "ne", value: "credential" }
    await tx.deleteMany({ model: "account", where: [...among("userId", ids), others] })
    for (const [model, field] of Object.entries({ apikey: "referenceId", passkey: "userId" }))
      if (model in models) await tx.deleteMany({ model, where: among(field, ids) })
  }

  return { endingImpersonations, endingLinks, endUnprovenLogins, findAll }
}

/** Checking a password takes long enough for a reset to come in between, and miss this session (AC51). */
const createSession = (
  adapter: DBAdapter,
  input: Parameters<DBAdapter["create"]>[0],
  hash: string
) =>
  adapter.transaction(async (tx) => {
    const where = among("userId", [input.data["userId"]])
    const accounts = await tx.findMany<Row>({ model: "account", where })
    if (accounts.some((account) => account["password"] === hash)) return tx.create(input)
    throw new APIError("UNAUTHORIZED", {
      code: "INVALID_EMAIL_OR_PASSWORD",
      message: "Invalid email or password"
    })
  })

export const guard = (committed: DBAdapter, models: Models, showsEmail: boolean): DBAdapter => {
  const { endingImpersonations, endingLinks, endUnprovenLogins, findAll } = makeEndings(
    committed,
    models
  )

  /** `model` is `account` for a new password, and `user` for a new address. */
  const replacingLogin = <A>(
    adapter: DBAdapter,
    model: string,
    userIds: Array<string>,
    write: (tx: DBAdapter) => Promise<A>
  ) => {
    if (model !== "account" || userIds.length === 0) return endingLinks(adapter, userIds, write)
    noteProvenHash(undefined)
    const own: Where = { field: "id", operator: "ne", value: ownSessionId() ?? "" }
    return adapter.transaction(async (tx) => {
      await tx.deleteMany({ model: "session", where: [...among("userId", userIds), own] })
      if (showsEmail && ownSessionId() === undefined)
        await endUnprovenLogins(tx as DBAdapter, userIds)
      return endingLinks(tx as DBAdapter, userIds, write)
    })
  }

  const updateUser = async (adapter: DBAdapter, input: Write & { readonly update: Row }) => {
    const userIds = await withNewLogin(input)
    // better-auth leaves an address verified if an admin replaces it (AC50).
    const update = userIds.length > 0 ? { emailVerified: false, ...input.update } : input.update
    if (!showsEmail || input.update["emailVerified"] !== true || !isLoginByMail())
      return endingLinks(adapter, userIds, (tx) => tx.update({ ...input, update }))
    // Before a magic link verifies a user, better-auth deletes the user's accounts, but nothing else.
    const ids = idsOf(await findAll(input))
    return adapter.transaction(async (tx) => {
      await endUnprovenLogins(tx as DBAdapter, ids)
      return endingLinks(tx as DBAdapter, userIds, (inner) => inner.update(input))
    })
  }

  const withNewLogin = async (input: Write & { readonly update: Row }) => {
    const { email, password } = input.update
    if (input.model === "account" && password !== undefined)
      return (await findAll(input)).map((account) => account["userId"])
    if (input.model !== "user" || email === undefined) return []
    return idsOf((await findAll(input)).filter((user) => user["email"] !== email))
  }
  const mayImpersonate = "impersonatedBy" in models["session"]!.fields
  const deletedUsers = async (input: Write) =>
    input.model === "user" && mayImpersonate ? idsOf(await findAll(input)) : []
  /** The user of a sign-up is not committed yet, so that searches for no links. */
  const withFirstPassword = async (model: string, { password, userId }: Row) =>
    model === "account" && password && userId
      ? idsOf(await findAll({ model: "user", where: among("id", [userId]) }))
      : []

  const guarded = (adapter: DBAdapter): DBAdapter => ({
    ...adapter,
    create: async (input) => {
      const hash = input.model === "session" ? provenHash() : undefined
      if (hash !== undefined) return createSession(adapter, input as never, hash) as never
      const userIds = await withFirstPassword(input.model, input.data)
      return replacingLogin(adapter, input.model, userIds, (tx) => tx.create(input))
    },
    update: async (input) =>
      input.model === "user"
        ? (updateUser(adapter, input) as never)
        : replacingLogin(adapter, input.model, await withNewLogin(input), (tx) => tx.update(input)),
    updateMany: async (input) =>
      replacingLogin(adapter, input.model, await withNewLogin(input), (tx) => tx.updateMany(input)),
    delete: async (input) =>
      endingImpersonations(adapter, await deletedUsers(input), (tx) => tx.delete(input)),
    deleteMany: async (input) =>
      endingImpersonations(adapter, await deletedUsers(input), (tx) => tx.deleteMany(input)),
    transaction: (body) => adapter.transaction((tx) => body(guarded(tx as DBAdapter)))
  })
  return guarded(committed)
}

const idsOf = (rows: ReadonlyArray<Row>): Array<string> => rows.map((row) => row["id"])

const among = (field: string, value: Array<string>): Array<Where> => [
  { field, operator: "in", value }
]
