/** An application with accounts, in which each organisation has its own tickets. */
import { organization } from "better-auth/plugins/organization"
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  CursorInvalid,
  db,
  Mutation,
  Presence,
  Query,
  Upload,
  User
} from "distri"
import { BetterAuth } from "distri/better-auth"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { freeAddress } from "./support.ts"

export class Me extends User.make(
  "Me",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String, name: Schema.String })
) {}

const Draft = Schema.Struct({ organizationId: Schema.String, title: Schema.String })

class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({ _id: Schema.String, ...Draft.fields })
}) {}

export class WhoAmI extends Query.make("WhoAmI", { user: Me, success: Schema.String }) {}
export class Open extends Mutation.make("Open", { user: Me, payload: Draft }) {}
export class Attach extends Upload.make("Attach", { user: Me }) {}
class Welcome extends Query.make("Welcome", { payload: Schema.String, success: Schema.String }) {}

export class Inbox extends Query.make("Inbox", {
  user: Me,
  payload: Schema.Struct({ cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Tickets.document),
    next: Schema.optionalKey(Schema.String)
  }),
  error: CursorInvalid
}) {}

export class Viewers extends Presence.make("Viewers", {
  user: Me,
  show: ["name"],
  room: Schema.String,
  state: Schema.Struct({ typing: Schema.Boolean })
}) {}

export const Api = RpcGroup.make(WhoAmI, Open, Attach, Welcome, Inbox, Viewers)

export const address = await freeAddress()
export const url = `http://${address}`
export const mails: Array<BetterAuth.Mail> = []

/** A hook, which calls a service and sends a mail of its own. */
const welcome = async (user: { readonly name: string; readonly email: string }) => {
  const text = await BetterAuth.run(Client.use(({ call }) => call(Welcome, user.name)))
  await BetterAuth.send({ kind: "welcome", to: user.email, subject: "Welcome", text, url })
}

export const auth = BetterAuth.make(Me, {
  baseURL: url,
  mail: (mail) => void mails.push(mail),
  emailAndPassword: { enabled: true, requireEmailVerification: true },
  databaseHooks: { user: { create: { after: welcome } } },
  rateLimit: { enabled: false },
  plugins: [organization()]
})

function* mine({ id }: { readonly id: string }) {
  const ids = yield* db(auth.collections.member).distinct("organizationId", { userId: id })
  return { organizationId: { $in: ids } }
}

const handlers = Layer.mergeAll(
  Tickets.rules(Me, { read: mine, write: mine }),
  WhoAmI.toLayer(function* () {
    return (yield* Me).name
  }),
  Open.toLayer(function* (draft) {
    yield* db(Tickets).add(draft)
  }),
  Attach.toLayer(() => Effect.succeed(true)),
  Welcome.toLayer((name) => Effect.succeed(`Welcome, ${name}`)),
  Inbox.toLayer(({ cursor }) => db(Tickets).page({ sort: [["title", 1]], limit: 2, cursor })),
  Viewers.toLayer(() => Effect.succeed(true))
)

export const app = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, { ...options, collections: [Tickets] }).pipe(
    Layer.provide([auth.layer, handlers])
  )
