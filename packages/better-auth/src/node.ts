/** Runs better-auth on a node, and serves the gateways. */
import * as NodePart from "@distri/features/node/NodePart"
import { Simulator } from "@distri/core/cloud/Simulator"
import { UserServices } from "@distri/features/admin/services/UserServices"
import { Database } from "@distri/database/node/Database"
import { addressHeader } from "@distri/rpc/service/Limit"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { AccountRequest, AccountResponse } from "@distri/gateway/Accounts"
import type { Auth, BetterAuthOptions } from "better-auth"
import { isAPIError } from "better-auth/api"
import { betterAuth } from "better-auth/minimal"
import * as Effect from "effect/Effect"
import { constTrue } from "effect/Function"
import * as Layer from "effect/Layer"
import { makeOptions } from "./defaults.ts"
import { DevMails } from "./devMails.ts"
import * as Operator from "./operator.ts"
import * as Outbox from "./outbox.ts"
import * as Passwords from "./passwords.ts"
import { enter } from "./promises.ts"
import { renewSignatures, type Secrets } from "./secrets.ts"
import { AccountsUnavailable, KeyLimited, originsHeader } from "./services.ts"
import type { Settings } from "./settings.ts"
import { identify } from "./users.ts"

export type Call = <A>(
  body: (auth: Auth) => Promise<A>,
  isSure?: (result: A) => boolean
) => Effect.Effect<A, AccountsUnavailable>

/** Handlers and jobs are built outside their node, and know it by its database. */
const byDatabase = new WeakMap<Database["Service"], Call>()

export const layer = (settings: Settings) =>
  NodePart.layer("better-auth", {
    services: [...Object.values(settings.services), ...UserServices.requests.values()],
    collections: [
      ...Object.values(settings.models).map(({ definition }) => definition),
      ...(settings.options.mail ? [Outbox.Mails] : []),
      ...(settings.isDev ? [DevMails] : [])
    ],
    // Whoever writes these collections can log in as anybody.
    hasUsers: true,
    handlers: Layer.unwrap(
      Effect.gen(function* () {
        const database = yield* Database
        const passwords = yield* Passwords.make(settings)
        const call = yield* start(settings, passwords)
        return Layer.merge(
          handlersOf(settings, call, passwords),
          Operator.handlers(settings, call, database)
        )
      })
    )
  })

const start = Effect.fnUntraced(function* (settings: Settings, passwords: Passwords.Passwords) {
  let auth: Auth | undefined
  const isRoute = (path: string) =>
    Object.values(auth!.api).some((endpoint) => endpoint.path === path)
  const options = yield* makeOptions(settings, passwords, isRoute)
  const outbox = yield* Outbox.make(settings)
  const call: Call = (body, isSure = constTrue) =>
    enter(() => body((auth ??= betterAuth(options))), isSure).pipe(
      Effect.provideService(Outbox.Outbox, outbox)
    )
  const database = yield* Database
  byDatabase.set(database, call)
  // A check starts thousands of nodes, and none of them gets a request for better-auth.
  if ((yield* Simulator) !== undefined) return call
  // Only these options have the senders that plugins supply.
  const context = yield* Effect.orDie(call(({ $context }) => $context))
  if (!settings.isTest) yield* checkMail(context.options, settings.requiresEmail)
  const { session } = context.options as BetterAuthOptions
  // A failed renewal would fail its request, so a session is renewed only after a move (PG110).
  const renewing = {
    ...session,
    get disableSessionRefresh() {
      return session?.disableSessionRefresh === true || WriteHold.isHeld(database.host)
    }
  }
  Object.assign(context.options, { session: renewing })
  return call
})

const checkMail = (
  { emailAndPassword: passwords, emailVerification }: BetterAuthOptions,
  requiresEmail: boolean
) => {
  const cure = "give BetterAuth.make the option mail"
  const canVerify = emailVerification?.sendVerificationEmail !== undefined
  if (passwords?.enabled && requiresEmail && !canVerify)
    return Effect.die(
      new TypeError(
        `the user has the field email, and a handler gets only a verified address; ${cure}, or admit users without one: email: Schema.optional(Schema.String)`
      )
    )
  if (passwords?.enabled && passwords.requireEmailVerification && !canVerify)
    return Effect.die(
      new TypeError(`with requireEmailVerification and no mail, nobody could log in; ${cure}`)
    )
  return passwords?.enabled && !passwords.sendResetPassword
    ? Effect.logWarning(`nobody can reset a password or verify an address; ${cure}`)
    : Effect.void
}

const handlersOf = (
  { origin, secrets, services }: Settings,
  call: Call,
  { inTurn }: Passwords.Passwords
) =>
  Layer.mergeAll(
    services.ReadsSealedCodes.toLayer(() => Effect.void),
    services.Respond.toLayer((request) =>
      call(
        (auth) => respond(auth, request, secrets(), origin),
        ({ status }) => status < 400
      ).pipe(
        Effect.timeoutOrElse({
          duration: "20 seconds",
          orElse: () => new AccountsUnavailable({ message: "better-auth has not answered in 20 s" })
        }),
        // A promise goes on when its caller gives up, so it has to keep its place in the service's `concurrency`.
        Effect.uninterruptible,
        (answer) => inTurn(request, answer)
      )
    ),
    services.Identify.toLayer((credentials) =>
      Effect.flatMap(
        call((auth) => identify(auth, secrets(), credentials), Boolean),
        (found) => (found instanceof KeyLimited ? Effect.fail(found) : Effect.succeed(found))
      )
    )
  )

const respond = async (
  auth: Auth,
  { body, headers: given, method, origins, target }: AccountRequest,
  secrets: Secrets,
  origin = `http://${given["host"]}`
): Promise<AccountResponse> => {
  // A `Request` would throw at these.
  if (!URL.canParse(origin + target) || method === "TRACE")
    return { status: 400, headers: [], body: new Uint8Array() }
  const headers = new Headers(given)
  headers.set(addressHeader, given[addressHeader]?.replace("/64", "") ?? "")
  // Without a `baseURL`, a plugin that calls a route does not know the request's own origin.
  headers.set(originsHeader, [new URL(origin).origin, ...origins].join(" "))
  renewSignatures(secrets, headers)
  const hasBody = body.length > 0 && method !== "GET" && method !== "HEAD"
  const response = await auth.handler(
    new Request(origin + target, { method, headers, body: hasBody ? new Uint8Array(body) : null })
  )
  // The gateway's own pages have the cookie, and their scripts must not be able to read it.
  const dropped = ["content-length", given["sec-fetch-site"] === "same-origin" && "set-auth-token"]
  return {
    status: response.status,
    headers: [...response.headers].filter(([name]) => !dropped.includes(name)),
    body: new Uint8Array(await response.arrayBuffer())
  }
}

export const use = <A>(body: (auth: Auth) => Promise<A>) =>
  Database.use((database) => {
    const call = byDatabase.get(database)
    if (call === undefined)
      throw new Error(
        "this node has no accounts; provide auth.layer to CloudNode.layer, or give App.make the option accounts"
      )
    return Effect.catchDefect(Effect.orDie(call(body)), (error) =>
      isAPIError(error) ? Effect.fail(error) : Effect.die(error)
    )
  })
