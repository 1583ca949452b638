/**
 * Serves `UserServices`: what an operator sees of the accounts, and does to them (DA37 to DA42).
 *
 * No hook of the program runs, so none can keep an operator from ending a session.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Record from "effect/Record"
import { randomUUID } from "node:crypto"
import { audit } from "@distri/features/node/audit"
import * as Users from "@distri/features/admin/services/UserServices"
import { ActionRefused } from "@distri/features/node/OperatorError"
import type { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"
import type { Documents } from "@distri/database/protocol/Documents"
import type { Fields } from "@distri/store/value/Value"
import * as DevMails from "./devMails.ts"
import { describeUser, findUser, listUsers, sessionsOf, summaryOf } from "./directory.ts"
import type { Call } from "./node.ts"
import type { Settings } from "./settings.ts"
import { valueOf } from "./testUsers.ts"
import { isLent, lentPrefix } from "./users.ts"

interface Accounts {
  readonly settings: Settings
  readonly documents: Documents
  readonly call: Call
}

export const handlers = (settings: Settings, call: Call, guarded: Database["Service"]) => {
  const database = rawOf(guarded)
  const { documents } = database
  const accounts = { settings, documents, call }
  return Layer.mergeAll(
    Users.ListUsers.toLayer((request) => worded(listUsers(documents, request))),
    Users.DescribeUser.toLayer(({ user }) =>
      worded(describeUser(documents, settings.models, user))
    ),
    Users.BanUser.toLayer(({ isBanned, user }) => worded(ban(accounts, user, isBanned))),
    Users.LogOutUser.toLayer(({ session, user }) => worded(logOut(accounts, user, session))),
    Users.ListMails.toLayer(() =>
      Effect.map(
        worded(settings.isDev ? DevMails.read(database, settings.secrets()) : Effect.succeed([])),
        (mails) => ({ areKept: settings.isDev, mails })
      )
    ),
    Users.LendSession.toLayer(({ service, user }) => worded(lend(accounts, user, service))),
    Users.KeepSession.toLayer(({ isKept, session }) => worded(keep(documents, session, isKept)))
  )
}

const callersMistakes = ["CursorInvalid", "FilterError", "InvalidQuery"]

/** Turns the errors of the database into those of the services. */
const worded = Effect.mapError((error: { readonly _tag: string; readonly message: string }) => {
  if (error instanceof Users.AccountNotFound || error instanceof ActionRefused) return error
  const { _tag, message } = error
  return callersMistakes.includes(_tag)
    ? new ActionRefused({ message })
    : new Users.AccountsUnreadable({ message })
})

const quoted = (text: string) => JSON.stringify(text)

/** By the adapter, which deletes any number of them, and also what refers to them. */
const endSessions = ({ call }: Accounts, fields: Readonly<Record<string, string>>) =>
  call(async ({ $context }) => {
    const where = Object.entries(fields).map(([field, value]) => ({ field, value }))
    return (await $context).adapter.deleteMany({ model: "session", where })
  })

/** The ban comes first: from then on no call is served and no session is made, even if this node dies (DA39). */
const ban = Effect.fnUntraced(function* (accounts: Accounts, user: string, isBanned: boolean) {
  const { documents, settings } = accounts
  const { email, id } = summaryOf(yield* findUser(documents, user))
  // The plugin `admin` would lift this ban at the time of an earlier one.
  const earlier = Record.filter(
    { banExpires: null, banReason: null },
    (_, key) => key in settings.models["user"]!.fields
  )
  const set = { ...earlier, banned: isBanned }
  yield* audit(`${isBanned ? "bans" : "unbans"} the user ${quoted(id)}`, id)
  yield* documents.execute({ _tag: "UpdateDocument", collection: "auth-user", id, set })
  return { id, email, ended: isBanned ? yield* endSessions(accounts, { userId: id }) : 0 }
})

const logOut = Effect.fnUntraced(function* (accounts: Accounts, user: string, session?: string) {
  const { email, id } = summaryOf(yield* findUser(accounts.documents, user))
  const which = session === undefined ? "all sessions" : `the session ${quoted(session)}`
  yield* audit(`logs the user ${quoted(id)} out of ${which}`, id)
  const ended = yield* endSessions(accounts, {
    userId: id,
    ...(session !== undefined && { id: session })
  })
  if (session === undefined || ended > 0) return { id, email, ended }
  return yield* new Users.AccountNotFound({
    message: `${email} has no session ${quoted(session)}; it may have ended already, and "distri users show" lists the others`
  })
})

const lentUntil = Effect.map(Clock.currentTimeMillis, (now) => new Date(now + Users.lentSessionMs))

/** What a handler may read from its session, besides the program's own fields. */
const chosenFields = ["activeOrganizationId", "activeTeamId"]

const lend = Effect.fnUntraced(function* (accounts: Accounts, user: string, service: string) {
  const { call, documents, settings } = accounts
  const { email, id, isBanned } = summaryOf(yield* findUser(documents, user))
  if (isBanned)
    return yield* new ActionRefused({
      message: `${email} is banned, so no call of this user is served; "distri users unban" lifts the ban`
    })
  const [session, token] = [lentPrefix + randomUUID(), randomUUID()]
  const now = new Date(yield* Clock.currentTimeMillis)
  const [newest = {} as Fields] = yield* sessionsOf(documents, id)
  const copied = [...chosenFields, ...Object.keys(settings.options.session?.additionalFields ?? {})]
  const { fields } = settings.models["session"]!
  const document = {
    ...Record.map(fields, (field, key) =>
      copied.includes(key) && key in newest && !field.unique
        ? newest[key]
        : valueOf(field, session, now)
    ),
    _id: session,
    userId: id,
    token,
    expiresAt: yield* lentUntil
  } as Fields
  yield* audit(`calls ${quoted(service)} as the user ${quoted(id)}`, id)
  yield* documents.execute({ _tag: "AddDocument", collection: "auth-session", document })
  const asJson = Effect.flatMap(
    call(async ({ $context }) => (await $context).internalAdapter.findSession(token)),
    (found) =>
      Effect.try({
        try: () => settings.passedOn(JSON.stringify({ ...found?.user, sessionId: session })),
        catch: (error) =>
          new ActionRefused({
            message: `no call of ${email} is served, because the account does not fit the schema of the user: ${Object(error).message}`
          })
      })
  )
  return {
    session,
    user: yield* Effect.tapError(asJson, () => Effect.ignore(keep(documents, session, false)))
  }
})

const keep = Effect.fnUntraced(function* (documents: Documents, _id: string, isKept: boolean) {
  if (!isLent({ _id }))
    return yield* new ActionRefused({ message: `the session ${quoted(_id)} is not a lent one` })
  const target = { collection: "auth-session", filter: { _id } }
  yield* documents.execute(
    isKept
      ? { _tag: "UpdateDocuments", ...target, set: { expiresAt: yield* lentUntil } }
      : { _tag: "DeleteDocuments", ...target }
  )
})
