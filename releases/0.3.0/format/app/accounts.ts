/** Accounts that send reset links and one-time codes by email. */
import { emailOTP } from "better-auth/plugins/email-otp"
import { User } from "distri"
import { BetterAuth } from "distri/better-auth"
import { Duration, type Effect, Schema } from "effect"
import "./secrets.ts"
import { centuries } from "./time.ts"

export class Me extends User.make(
  "Me",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String })
) {}

export type SendMail = (mail: BetterAuth.Mail) => Effect.Effect<unknown, string>

const expiresIn = Duration.toSeconds(centuries)

export const makeAuth = (mail: SendMail) =>
  BetterAuth.make(Me, {
    emailAndPassword: { enabled: true, resetPasswordTokenExpiresIn: expiresIn },
    rateLimit: { enabled: false },
    mail,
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
