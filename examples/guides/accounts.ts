/** The code of docs/guides/accounts.md. */
import { apiKey } from "@better-auth/api-key"
import { organization } from "better-auth/plugins/organization"
import { CloudNode, type CloudNodeOptions, db, Query, User } from "distri"
import { BetterAuth } from "distri/better-auth"
import { Gateway } from "distri/gateway"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

declare const sendMail: (to: string, subject: string, text: string) => Promise<void>

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, sessionId: Schema.String })) {}

const auth = BetterAuth.make(Me, {
  mail: ({ to, subject, text }) => sendMail(to, subject, text),
  emailAndPassword: { enabled: true, requireEmailVerification: true },
  plugins: [
    organization(),
    apiKey({ enableSessionForAPIKeys: true, rateLimit: { enabled: false } })
  ]
})

export const node = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, { ...options, closed: true }).pipe(
    Layer.provide([auth.layer, memberRules, myOrgs])
  )

export const gateway = ({ listen }: { listen: string }) =>
  Gateway.layer({ listen, services: Api, accounts: auth })

class MyOrgs extends Query.make("MyOrgs", { user: Me, success: Schema.Array(Schema.String) }) {}
class Api extends RpcGroup.make(MyOrgs) {}

const memberRules = auth.collections.member.rules(Me, {
  read: ({ id }) => Effect.succeed({ userId: id })
})

const myOrgs = MyOrgs.toLayer(() => db(auth.collections.member).distinct("organizationId"))
