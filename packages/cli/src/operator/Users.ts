/** `distri users`: finds accounts, bans users, logs them out, and shows the mails of development. */
import { Client, ServiceNotFound } from "@distri/core"
import {
  BanUser,
  DescribeUser,
  detailsMax,
  ListMails,
  ListUsers,
  LogOutUser,
  type UserDetails,
  type UserSummary,
  noAccounts
} from "@distri/features/admin/services/UserServices"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { withClient } from "../terminal/Connection.ts"
import { argument, countFlag, textFlag } from "../terminal/Flags.ts"
import {
  type Columns,
  describe,
  JsonFlag,
  note,
  oneLine,
  plural,
  report,
  reportAll,
  table
} from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Operator from "./Operator.ts"

const explainErrors = <A, E, R>(command: Effect.Effect<A, E, R>) =>
  Operator.explainErrors(
    Effect.tapError(command, (error) =>
      error instanceof ServiceNotFound ? failCommand(noAccounts) : Effect.void
    )
  )

const user = argument("USER", "The account's id or email address")

const timeOf = (iso: string | undefined) => (iso === undefined ? "-" : `${iso.slice(0, 19)}Z`)

const stateOf = ({ isBanned, isVerified }: UserSummary) => {
  if (isBanned) return "banned"
  return isVerified ? "verified" : "unverified"
}

/** Absent if the accounts have no such thing. */
const listOf = <A>(title: string, items: ReadonlyArray<A> | undefined, columns: Columns<A>) => {
  if (items === undefined) return []
  if (items.length === 0) return [`${title}: none`]
  const more = items.length === detailsMax ? ` (only ${detailsMax} are shown)` : ""
  return [`${title}${more}:\n${table(items, columns)}`]
}

const textOf = (details: UserDetails) =>
  [
    Object.entries({
      id: details.id,
      address: details.email,
      name: details.name,
      state: stateOf(details),
      ...(details.role !== undefined && { role: details.role }),
      created: timeOf(details.createdAt),
      logins: details.logins.join(", ") || "none"
    })
      .map(([label, value]) => label.padEnd(9) + oneLine(value))
      .join("\n"),
    ...listOf("Organisations", details.organizations, {
      ID: ({ id }) => id,
      NAME: ({ name }) => name,
      ROLE: ({ role }) => role
    }),
    ...listOf("Sessions", details.sessions, {
      ID: ({ id }) => id,
      BEGAN: ({ createdAt }) => timeOf(createdAt),
      EXPIRES: ({ expiresAt }) => timeOf(expiresAt),
      FROM: ({ address }) => address ?? "-",
      BROWSER: ({ browser }) => browser ?? "-"
    }),
    ...listOf("API keys", details.apiKeys, {
      ID: ({ id }) => id,
      NAME: ({ name }) => name ?? "-",
      STATE: ({ isEnabled }) => (isEnabled ? "enabled" : "disabled"),
      USED: ({ usedAt }) => timeOf(usedAt),
      EXPIRES: ({ expiresAt }) => timeOf(expiresAt)
    })
  ].join("\n\n")

/** Without the fields that are undefined. */
const asJson = (value: object): unknown => JSON.parse(JSON.stringify(value))

const show = Command.make(
  "show",
  { user },
  Effect.fnUntraced(function* (request) {
    const details = yield* (yield* Client).call(DescribeUser, request)
    yield* report(asJson(details), textOf(details))
  }, explainErrors)
).pipe(
  describe(
    "Shows an account, with its organisations, sessions, API keys and login methods",
    "distri users show ada@example.com"
  )
)

const setBan = (isBanned: boolean) =>
  Effect.fnUntraced(function* (request: { readonly user: string }) {
    const changed = yield* (yield* Client).call(BanUser, { ...request, isBanned })
    const who = oneLine(changed.email)
    yield* report(
      { ...changed, isBanned },
      isBanned ? `banned ${who}, and ended ${plural(changed.ended, "session")}` : `unbanned ${who}`
    )
  }, explainErrors)

const ban = Command.make("ban", { user }, setBan(true)).pipe(
  describe(
    "Bans a user. Ends the user's sessions, and rejects logins and API keys until the user is unbanned",
    "distri users ban ada@example.com"
  )
)

const unban = Command.make("unban", { user }, setBan(false)).pipe(
  describe("Lets a banned user log in again", "distri users unban ada@example.com")
)

const logout = Command.make(
  "logout",
  {
    user,
    session: textFlag("session", "ID", "Ends only this session, as listed by distri users show")
  },
  Effect.fnUntraced(function* (request) {
    const changed = yield* (yield* Client).call(LogOutUser, request)
    yield* report(changed, `ended ${plural(changed.ended, "session")} of ${oneLine(changed.email)}`)
  }, explainErrors)
).pipe(
  describe(
    "Ends a user's sessions, including their browser connections and live queries. API keys remain valid",
    "distri users logout ada@example.com"
  )
)

const mails = Command.make(
  "mails",
  {},
  Effect.fnUntraced(function* () {
    const kept = yield* (yield* Client).call(ListMails, undefined)
    if (!kept.areKept)
      return yield* failCommand(
        "only distri dev stores emails, because they contain login links; check the log of your email provider"
      )
    if (kept.mails.length === 0) return yield* note("no email was sent in the last day")
    yield* reportAll(kept.mails, {
      SENT: ({ at }) => timeOf(at),
      TO: ({ to }) => to,
      SUBJECT: ({ subject }) => subject,
      LINK: ({ url }) => url
    })
  }, explainErrors)
).pipe(
  describe(
    "Lists recent emails captured by distri dev, newest first. --json includes their text",
    "distri users mails"
  )
)

const columns: Columns<UserSummary> = {
  ID: ({ id }) => id,
  ADDRESS: ({ email }) => email,
  NAME: ({ name }) => name,
  STATE: stateOf,
  CREATED: ({ createdAt }) => timeOf(createdAt)
}

const limitDefault = 50

const list = Effect.fnUntraced(function* (search: string | undefined, limit = limitDefault) {
  const { call } = yield* Client
  // One more than is shown tells whether there are more.
  const all = Operator.paginate(limit + 1, (page) =>
    Effect.map(call(ListUsers, { ...page, search }), (got) => [got.users, got.next] as const)
  )
  const isJson = yield* JsonFlag
  const batches = isJson ? Stream.chunks(all) : Stream.fromEffect(Stream.runCollect(all))
  let count = 0
  yield* Stream.runForEach(batches, (batch: ReadonlyArray<UserSummary>) => {
    const shown = batch.slice(0, limit - count)
    count += batch.length
    return reportAll(isJson ? (shown.map(asJson) as typeof shown) : shown, columns)
  })
  if (count > limit) yield* note("there are more accounts; --limit N shows more")
  if (count > 0) return
  yield* note(
    search === undefined
      ? "nobody has signed up yet"
      : "no account matches; enter a full id, the start of an email address, or part of a name"
  )
}, explainErrors)

export const users = Command.make(
  "users",
  {
    search: textFlag("search", "TEXT", "An id, the start of an email address, or part of a name"),
    limit: countFlag("limit", `At most N accounts. Default: ${limitDefault}`)
  },
  ({ limit, search }) => list(search, limit)
).pipe(
  describe(
    "Finds accounts, bans users and logs them out. Without a subcommand, lists the newest accounts. Requires the cloud key, if the cloud has one",
    "distri users --search ada",
    "distri users logout ada@example.com"
  ),
  Command.withSubcommands([show, ban, unban, logout, mails]),
  withClient
)
