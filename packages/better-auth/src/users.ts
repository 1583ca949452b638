/** Finds the user of a session or an API key, and tells whether that still holds (AC24, AC25). */
import { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"
import { DbRead } from "@distri/functions/DbRead"
import type { Auth } from "better-auth"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import { parseHeader } from "effect/http/Cookies"
import * as Option from "effect/Option"
import { unescape } from "node:querystring"
import type { Login } from "./BetterAuth.ts"
import { findKey } from "./apiKeys.ts"
import type { Models } from "./models.ts"
import { run } from "./promises.ts"
import { type Secrets, sign, signedValue } from "./secrets.ts"
import { type Credentials, KeyLimited } from "./services.ts"

export const keyPrefix = "key:"

/** Begins the id of a session that an operator has borrowed for a call. No list of the user's sessions has it (DA42). */
export const lentPrefix = "operator:"

export const isLent = ({ _id }: { readonly _id?: unknown }) => String(_id).startsWith(lentPrefix)

/**
 * Returns the user as JSON. Not by `api.getSession`: that would run the hooks of all plugins at each call, such as
 * one that signs a JWT, and `customSession` replaces its result.
 */
export const identify = async (
  auth: Auth,
  secrets: Secrets,
  { cookie, token }: typeof Credentials.Type
) => {
  const { authCookies, internalAdapter, sessionConfig } = await auth.$context
  const signed = unescape(token) || parseHeader(cookie)[authCookies.sessionToken.name]
  const value = signedValue(secrets, signed ?? "")
  if (value === undefined) return token ? identifyKey(auth, token) : null
  // The collection has no session that has expired.
  const found = await internalAdapter.findSession(value)
  if (found === null) return null
  // Only better-auth's own response can renew a cookie, and it does so only together with the session.
  if (token && isPast(+found.session.updatedAt + sessionConfig.updateAge * 1000))
    await auth.api.getSession({
      headers: new Headers({ authorization: `Bearer ${sign(secrets, value)}` })
    })
  return JSON.stringify({ ...found.user, sessionId: found.session.id })
}

const isPast = (time: Date | number) => DateTime.isPastUnsafe(DateTime.makeUnsafe(time))

/** A linearizable read comes just before, so this node's own state is recent enough. */
const isBanned = (id: string) =>
  Database.use((database) =>
    rawOf(database).documents.get("auth-user", id, { consistency: "local" })
  ).pipe(Effect.map(Option.exists(({ document }) => document["banned"] === true)))

const identifyKey = async (auth: Auth, token: string) => {
  const key = await findKey(auth, token)
  if (key instanceof KeyLimited) return key
  const { internalAdapter } = await auth.$context
  let user = key && (await internalAdapter.findUserById(key.referenceId))
  const { banExpires, banned, id } = Object(user)
  // better-auth lifts a ban only at a login.
  if (banned && banExpires && isPast(banExpires))
    user = await internalAdapter.updateUser(id, {
      banned: false,
      banReason: null,
      banExpires: null
    })
  if (!key || !user || Object(user).banned === true) return null
  // Without the plugin `admin`, better-auth does not return the field that an operator has set.
  if (!("banned" in user) && (await run(isBanned(user.id)))) return null
  return JSON.stringify({
    ...user,
    sessionId: keyPrefix + key.id,
    permissions: key.permissions ?? undefined
  })
}

/** It decodes no document: that is faster, and no change of a schema logs anybody out. */
export const lookup = (models: Models) => {
  const get = (model: string, id: string) =>
    DbRead.use((read) =>
      models[model] ? read.get(models[model].definition, id) : Effect.undefined
    )
  return function* ({ id, sessionId }: Login) {
    const user = yield* get("user", id)
    if (user === undefined || user.document["banned"] === true) return false
    if (!sessionId.startsWith(keyPrefix))
      return (yield* get("session", sessionId))?.document["userId"] === id
    const key = (yield* get("apikey", sessionId.slice(keyPrefix.length)))?.document
    return key?.["referenceId"] === id && key["enabled"] !== false
  }
}
