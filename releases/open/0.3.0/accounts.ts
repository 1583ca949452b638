/** Email in three states, a one-time code, and a ban. Each user is named after their case. */
import { emailOTP } from "better-auth/plugins/email-otp"
import { BetterAuth } from "distri/better-auth"
import { Duration, Effect } from "effect"
import { same, settled } from "../shared/assertions.ts"
import { post, request } from "../shared/http.ts"
import { Me } from "../shared/user.ts"

/** A public test value, which protects nothing. */
const password = "a public password, only for a record"

const expiresIn = Duration.toSeconds("73000 days")

const sent = "sent@example.com"
const failed = "failed@example.com"
const sending = "sending@example.com"
const banned = "banned@example.com"

/** What the option `mail` has been called with. */
export type Mailbox = Array<BetterAuth.Mail>

export const makeAuth = (mailbox: Mailbox) =>
  BetterAuth.make(Me, {
    emailAndPassword: { enabled: true, resetPasswordTokenExpiresIn: expiresIn },
    rateLimit: { enabled: false },
    mail: ({ kind, to, subject, text, url }) =>
      Effect.sync(() => mailbox.push({ kind, to, subject, text, url })),
    plugins: [
      emailOTP({
        expiresIn,
        sendVerificationOTP: ({ email, otp }) =>
          BetterAuth.send({
            kind: "code",
            to: email,
            subject: "Grüße 東京",
            text: otp,
            url: "https://example.com/"
          })
      })
    ]
  })

export interface Stored {
  /** The id of each user, by email address. */
  readonly ids: Record<string, string>
  readonly reset: BetterAuth.Mail
  readonly code: BetterAuth.Mail
}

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
