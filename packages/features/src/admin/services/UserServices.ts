/**
 * The services with which an operator sees accounts, bans users, logs them out, and calls as one. Callers need the
 * cloud key. A library of accounts serves them, so the command line and the dashboard do not depend on it.
 *
 * No result has a hash, a token or a key (DA38). Times are ISO 8601 texts.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { ActionRefused } from "../../node/OperatorError.ts"

/** There is no such account or session. @category errors */
export class AccountNotFound extends Schema.TaggedError<AccountNotFound>()("AccountNotFound", {
  message: Schema.String
}) {}

/** The database could not serve the request. Its tag gives status 503 in the dashboard. @category errors */
export class AccountsUnreadable extends Schema.TaggedError<AccountsUnreadable>()("Unavailable", {
  message: Schema.String
}) {}

const optional = Schema.optional
const error = Schema.Union([AccountNotFound, AccountsUnreadable, ActionRefused])
const reads = { callers: requireCloudKey, repeat: "read", error } as const
/** To do one of these twice changes nothing more. */
const writes = { callers: requireCloudKey, repeat: "pure", error } as const

const ShortText = Schema.String.check(Schema.isMaxLength(256))
/** The id of a user, or else the address. */
const user = ShortText

/** @category models */
export const UserSummary = Schema.Struct({
  id: Schema.String,
  email: Schema.String,
  name: Schema.String,
  isVerified: Schema.Boolean,
  isBanned: Schema.Boolean,
  /** The role in the whole application, if its users have one. */
  role: optional(Schema.String),
  createdAt: optional(Schema.String)
})
/** @category models */
export type UserSummary = typeof UserSummary.Type

/**
 * Without `search`, the newest accounts come first. With it: the one with that id, those whose address begins so, and
 * those whose name contains it. `limit`: default 50. `cursor`: the `next` of the previous page.
 *
 * @category protocols
 */
export class ListUsers extends Service.make("distri/ListUsers", {
  ...reads,
  payload: Schema.Struct({
    search: optional(ShortText),
    limit: optional(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1000 }))),
    cursor: optional(Schema.String)
  }),
  success: Schema.Struct({ users: Schema.Array(UserSummary), next: optional(Schema.String) })
}) {}

/** The most items of each list of `UserDetails`. */
export const detailsMax = 100

/** @category models */
export const UserDetails = Schema.Struct({
  ...UserSummary.fields,
  /** Absent if the accounts have no organisations. */
  organizations: optional(
    Schema.Array(Schema.Struct({ id: Schema.String, name: Schema.String, role: Schema.String }))
  ),
  sessions: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      createdAt: optional(Schema.String),
      expiresAt: optional(Schema.String),
      address: optional(Schema.String),
      browser: optional(Schema.String)
    })
  ),
  /** Absent if the accounts have no API keys. */
  apiKeys: optional(
    Schema.Array(
      Schema.Struct({
        id: Schema.String,
        name: optional(Schema.String),
        isEnabled: Schema.Boolean,
        usedAt: optional(Schema.String),
        expiresAt: optional(Schema.String)
      })
    )
  ),
  /** `password`, `passkey`, or the id of a provider. */
  logins: Schema.Array(Schema.String)
})
/** @category models */
export type UserDetails = typeof UserDetails.Type

/** @category protocols */
export class DescribeUser extends Service.make("distri/DescribeUser", {
  ...reads,
  payload: Schema.Struct({ user }),
  success: UserDetails
}) {}

const Changed = Schema.Struct({ id: Schema.String, email: Schema.String, ended: Schema.Natural })

/** Bans a user and ends the sessions, or lifts the ban. `ended` counts the sessions. @category protocols */
export class BanUser extends Service.make("distri/BanUser", {
  ...writes,
  payload: Schema.Struct({ user, isBanned: Schema.Boolean }),
  success: Changed
}) {}

/** Ends the session with this id, or else all of the user's. @category protocols */
export class LogOutUser extends Service.make("distri/LogOutUser", {
  callers: requireCloudKey,
  error,
  payload: Schema.Struct({ user, session: optional(ShortText) }),
  success: Changed
}) {}

/** @category models */
export const SentMail = Schema.Struct({
  id: Schema.String,
  at: Schema.String,
  kind: Schema.String,
  to: Schema.String,
  subject: Schema.String,
  text: Schema.String,
  url: Schema.String
})
/** @category models */
export type SentMail = typeof SentMail.Type

/** The last mails, newest first. Their links log in, so only `distri dev` keeps them (DA41). @category protocols */
export class ListMails extends Service.make("distri/ListMails", {
  ...reads,
  success: Schema.Struct({ areKept: Schema.Boolean, mails: Schema.Array(SentMail) })
}) {}

/** How long a session of `LendSession` lasts unless it is kept. */
export const lentSessionMs = 300_000

/**
 * Makes a session for a call of `service`, and returns its user as a gateway would pass it. Nobody gets its token.
 *
 * @category protocols
 */
export class LendSession extends Service.make("distri/LendSession", {
  ...writes,
  payload: Schema.Struct({ user, service: ShortText }),
  success: Schema.Struct({ session: Schema.String, user: Schema.Json })
}) {}

/** Renews a session of `LendSession`, or without `isKept` deletes it. @category protocols */
export class KeepSession extends Service.make("distri/KeepSession", {
  ...writes,
  payload: Schema.Struct({ session: Schema.String, isKept: Schema.Boolean })
}) {}

export class UserServices extends RpcGroup.make(
  ListUsers,
  DescribeUser,
  BanUser,
  LogOutUser,
  ListMails,
  LendSession,
  KeepSession
) {}

/** Why no node offers these services. */
export const noAccounts =
  "this program has no accounts; to add them, give App.make the option accounts: BetterAuth.make(Me, { ... })"
