/** The code of docs/guides/accounts.md. */
import { apiKey } from "@better-auth/api-key"
import { organization } from "better-auth/plugins/organization"
import { db, Query, User } from "distri"
import { App } from "distri/app"
import { BetterAuth } from "distri/better-auth"
import { Effect, Schema } from "effect"

/** A placeholder for the client of an email provider. */
const sendMail = async (_to: string, _subject: string, _text: string) => {}

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, sessionId: Schema.String })) {}

const auth = BetterAuth.make(Me, {
  mail: ({ to, subject, text }) => sendMail(to, subject, text),
  emailAndPassword: { enabled: true, requireEmailVerification: true },
  plugins: [
    organization(),
    apiKey({ enableSessionForAPIKeys: true, rateLimit: { enabled: false } })
  ]
})

class MyOrgs extends Query.make("MyOrgs", { user: Me, success: Schema.Array(Schema.String) }) {}

const memberRules = auth.collections.member.rules(Me, {
  read: (me) => Effect.succeed({ userId: me.id })
})

const myOrgs = MyOrgs.toLayer(function* () {
  return yield* db(auth.collections.member).distinct("organizationId")
})

export const app = App.make({
  name: "teams",
  api: [MyOrgs],
  handlers: [memberRules, myOrgs],
  accounts: auth
})
