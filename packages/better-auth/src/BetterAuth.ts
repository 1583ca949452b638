/**
 * Gives a program accounts, by better-auth.
 *
 * ```ts
 * const auth = BetterAuth.make(Me, { mail, emailAndPassword: { enabled: true } })
 * CloudNode.layer(Api, options).pipe(Layer.provide([auth.layer, handlers]))
 * Gateway.layer({ services: Api, accounts: auth })
 * ```
 *
 * better-auth runs on the nodes, beside the database. A gateway passes its requests on, and asks a node who calls.
 */
import type { Client } from "@distri/core/Client"
import { TestUsers } from "@distri/core/cloud/TestUsers"
import type { Database } from "@distri/database/node/Database"
import type * as User from "@distri/rpc/service/User"
import type { Accounts } from "@distri/gateway/Accounts"
import type { APIError, Auth, BetterAuthOptions } from "better-auth"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Record from "effect/Record"
import type { Collections } from "./Collections.ts"
import { makeAccounts } from "./gateway.ts"
import * as Node from "./node.ts"
import * as Promises from "./promises.ts"
import * as Mails from "./mails.ts"
import * as Settings from "./settings.ts"
import { makeTestUsers } from "./testUsers.ts"
import { lookup } from "./users.ts"

/** What the schema of the user has at least. It may also have any field of better-auth's user. @category models */
export interface Login {
  readonly id: string
  /** The id of the session, or `key:` and the id of the API key. */
  readonly sessionId: string
}

/** @category models */
export interface Mail {
  readonly kind: "verify" | "reset" | "invitation" | (string & {})
  readonly to: string
  readonly subject: string
  /** In English, with the link. */
  readonly text: string
  readonly url: string
}

type Fixed = "database" | "secondaryStorage" | "telemetry"

/** Those of better-auth, and `mail`. @category configuration */
export interface Options extends Omit<BetterAuthOptions, Fixed> {
  /** Sends a mail, in the background. After a failure or a crash it is called again, for about an hour. `distri dev` prints the mail instead. */
  readonly mail?:
    | ((
        mail: Mail
      ) => Effect.Effect<unknown, unknown, Client | Database> | PromiseLike<unknown> | void)
    | undefined
  /** Where browsers find the gateway: `https://app.example.com`. Default, and under `distri dev`: `BETTER_AUTH_URL`. */
  readonly baseURL?: string | undefined
}

/** The value of the gateway's option `accounts`. @category models */
export interface BetterAuth<U extends Login, O extends Options> extends Accounts<U> {
  /** Provide it to each node. */
  readonly layer: Layer.Layer<never>
  readonly collections: Collections<O>
  /** Calls better-auth on this node, from a plain handler or a job: `auth.use(({ api }) => api.createApiKey(...))`. */
  readonly use: <A>(call: (auth: Auth<O>) => Promise<A>) => Effect.Effect<A, APIError, Database>
  /** For tests: stores a verified user with a session, and without a password. No hook runs. */
  readonly addUser: (user: {
    readonly name: string
    readonly [field: string]: unknown
  }) => Effect.Effect<U, never, Database>
}

/**
 * `secret` is by default derived from `DistriNode.secret()`. Without one, the node or gateway fails to start. Throws a `TypeError` for options that cannot work.
 *
 * @category constructors
 */
export const make = <Name extends string, U extends Login, O extends Options>(
  user: User.User<Name, U>,
  options: O
): BetterAuth<U, O> => {
  const settings = Settings.make(user, options)
  const testUsers = makeTestUsers(settings)
  const made: BetterAuth<Login, Options> = {
    ...makeAccounts(settings),
    layer: Layer.mergeAll(
      // Fails without a secret, before the node opens its data or joins its cloud.
      Layer.effectDiscard(Effect.sync(settings.secrets)),
      Node.layer(settings),
      user.toLayer(lookup(settings.models)),
      Layer.succeed(TestUsers, testUsers)
    ),
    collections: Record.map(settings.models, ({ definition }) => definition) as never,
    use: Node.use as never,
    addUser: testUsers.add
  }
  return made as never
}

/** Runs an effect from a hook or callback of better-auth, with the node's `Client`. @category running */
export const run: <A, E>(effect: Effect.Effect<A, E, Client | Database>) => Promise<A> =
  Promises.run

/** Hands a mail to the option `mail`, from a callback of better-auth such as `sendMagicLink`. @category running */
export const send: (mail: Mail) => Promise<void> = Mails.send
