/** Email in three states, a one-time code, and a ban. Each user is named after their case. */
import { Client, CloudNode } from "distri"
import type { BetterAuth } from "distri/better-auth"
import { Duration, Effect } from "effect"
import type { SendMail } from "../app/accounts.ts"
import { password } from "../app/secrets.ts"
import { centuries } from "../app/time.ts"
import { distri } from "../machine.ts"
import { becomes, post, request, same, settled } from "./calls.ts"
import { storedIn } from "./documents.ts"

const sent = "sent@example.com"
const failed = "failed@example.com"
const sending = "sending@example.com"
const banned = "banned@example.com"

/** What the option `mail` has been called with. */
export type Mailbox = Array<BetterAuth.Mail>

export const deliverTo =
  (mailbox: Mailbox): SendMail =>
  ({ kind, to, subject, text, url }) =>
    Effect.sync(() => mailbox.push({ kind, to, subject, text, url }))

/** For make.ts: a provider that refuses one email, and never answers for another. */
export const deliverUnreliablyTo = (mailbox: Mailbox): SendMail =>
  Effect.fnUntraced(function* (mail) {
    yield* deliverTo(mailbox)(mail)
    if (mail.to === failed) return yield* Effect.fail("the provider is down")
    if (mail.to === sending) return yield* Effect.never
  })

/** For make.ts: where 0.3.0 keeps waiting email. */
export const outbox = "distri-auth-mails"

/** 0.3.0 drops a waiting email after a day, and has no option for that. */
const postponeExpiry = Effect.gen(function* () {
  const { documents } = yield* Client
  const set = { expiresAt: new Date(Date.now() + Duration.toMillis(centuries)) }
  for (const { _id } of yield* settled(storedIn(outbox), ({ length }) => length === 2)) {
    yield* documents.execute({ _tag: "UpdateDocument", collection: outbox, id: String(_id), set })
  }
})

export const write = Effect.fnUntraced(function* (mailbox: Mailbox) {
  const ids: Record<string, string> = {}
  for (const email of [sent, failed, sending, banned]) {
    const { json } = yield* post("/api/auth/sign-up/email", {}, { name: "Ada", email, password })
    ids[email] = json.user.id
  }
  yield* distri("users", "ban", banned, "--address", (yield* CloudNode).address)

  for (const email of [sent, failed]) yield* post("/api/auth/request-password-reset", {}, { email })
  yield* post("/api/auth/email-otp/send-verification-otp", {}, { email: sending, type: "sign-in" })
  const recipients = Effect.sync(() => new Set(mailbox.map(({ to }) => to)))
  yield* becomes("the recipients", recipients, new Set([sent, failed, sending]))
  yield* postponeExpiry

  const mailTo = (email: string) => mailbox.find(({ to }) => to === email)!
  return { ids, reset: mailTo(failed), code: mailTo(sending) }
})

export type Stored = Effect.Success<ReturnType<typeof write>>

/** The headers of a new session. */
export const logIn = Effect.map(
  post("/api/auth/sign-in/email", {}, { email: sent, password }),
  ({ headers }) => ({ authorization: `Bearer ${headers.get("set-auth-token")}` })
)

/** Both waiting emails have arrived once, as they were stored, and no other has. */
export const checkFinished = Effect.fnUntraced(function* (
  { reset, code }: Stored,
  mailbox: Mailbox
) {
  yield* settled(Effect.succeed(mailbox), ({ length }) => length >= 2)
  const byRecipient = mailbox.toSorted((a, b) => a.to.localeCompare(b.to))
  same("the delivered email", byRecipient, [reset, code])
})

const statusOf = (path: string, body: object) =>
  request(path, { "content-type": "application/json" }, JSON.stringify(body)).pipe(
    Effect.map(({ status }) => status)
  )

/** The link and the code work, and the ban holds. */
export const goOn = Effect.fnUntraced(function* ({ ids, reset, code }: Stored) {
  const token = new URL(reset.url).pathname.split("/").at(-1)
  const newPassword = `${password}, renewed`
  yield* post("/api/auth/reset-password", {}, { token, newPassword })
  const byLink = yield* post(
    "/api/auth/sign-in/email",
    {},
    { email: failed, password: newPassword }
  )
  same("the user of the link", byLink.json.user.id, ids[failed])

  const byCode = yield* post("/api/auth/sign-in/email-otp", {}, { email: sending, otp: code.text })
  same("the user of the code", byCode.json.user.id, ids[sending])

  const status = yield* statusOf("/api/auth/sign-in/email", { email: banned, password })
  same("the status for a banned user", status, 403)
})
