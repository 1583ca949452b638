/** The options that fit better-auth to a cloud. Those of the program win (AC28, AC29). */
import * as RateLimiterDistri from "@distri/core/caches/RateLimiterDistri"
import { addressHeader } from "@distri/rpc/service/Limit"
import type { BetterAuthOptions } from "better-auth"
import { isAPIError } from "better-auth/api"
import { bearer } from "better-auth/plugins/bearer"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import { RateLimiter } from "effect/persistence/RateLimiter"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import * as Adapter from "./adapter.ts"
import { withoutKeysAtRoutes } from "./apiKeys.ts"
import * as Codes from "./codes.ts"
import { addInvitations, senders } from "./mails.ts"
import * as Memberships from "./memberships.ts"
import type { Passwords } from "./passwords.ts"
import * as Plugins from "./plugins.ts"
import { isFull, noteFault, run } from "./promises.ts"
import * as Revocations from "./revocations.ts"
import type { Settings } from "./settings.ts"
import { withInitTimeout } from "./slowPlugins.ts"
import * as Store from "./store.ts"
import * as Usable from "./usable.ts"
import * as Verification from "./verification.ts"

/** `isRoute`: whether better-auth has a route with exactly this path. */
export const makeOptions = Effect.fnUntraced(function* (
  settings: Settings,
  { password }: Passwords,
  isRoute: (path: string) => boolean
) {
  const { isDev, isTest, models, options, origin, requiresEmail, secrets } = settings
  const store = yield* Store.make
  const guards = { checkUser: Usable.make(settings), codes: Codes.make(settings) }
  const defaults: BetterAuthOptions = {
    emailAndPassword: {
      enabled: false,
      requireEmailVerification: requiresEmail,
      revokeSessionsOnPasswordReset: true
    },
    // A sign-in sends the link again, so no user stays locked out (AC50).
    ...(requiresEmail && { emailVerification: { sendOnSignUp: true, sendOnSignIn: true } }),
    account: { encryptOAuthTokens: true },
    verification: { storeIdentifier: "hashed", disableCleanup: true },
    rateLimit: {
      enabled: !isDev && !isTest,
      customStorage: { consume: yield* makeLimiter(isRoute) },
      customRules: {
        // Each page asks for it, and a count is a write.
        "/get-session": false,
        // It checks passwords. One verification takes three requests, and a sign-up has a limit of three.
        "/verify-email": { window: 10, max: 9 }
      }
    },
    advanced: {
      ipAddress: { ipAddressHeaders: [addressHeader] },
      // These two would otherwise depend on NODE_ENV.
      useSecureCookies: origin?.startsWith("https:") === true,
      disableOriginCheck: false
    },
    // Unless NODE_ENV is "production", visitors would otherwise get a page for developers (AC49).
    onAPIError: options.onAPIError?.customizeDefaultErrorPage ? {} : { errorURL: "/" },
    experimental: { instrumentation: { enabled: false } },
    logger: { log: yield* makeLog }
  }
  const hasMail = isDev || options.mail !== undefined
  if (hasMail) addInvitations(settings)
  const plugins = (options.plugins ?? []).map(Memberships.withKnownRoutes).map(withInitTimeout)
  const complete: BetterAuthOptions = {
    ...merge(merge(defaults, options), { emailAndPassword: { password } }),
    secret: secrets().at(-1)!,
    baseURL: origin,
    telemetry: { enabled: false },
    database: (all: BetterAuthOptions) =>
      Memberships.guard(
        Revocations.guard(
          Adapter.make(store, models, all, guards),
          models,
          settings.userFields.includes("email")
        ),
        options
      ),
    plugins: [
      // First, so that a plugin of the program can replace that route too.
      Plugins.otherSessions,
      ...plugins.map(withoutKeysAtRoutes),
      ...(hasMail ? [senders] : []),
      Plugins.gatewayOrigins,
      Plugins.ownSession,
      Verification.plugin,
      ...(requiresEmail ? [Plugins.verifyingProviders] : []),
      Plugins.keyLimitWarning(),
      Plugins.failedLists,
      Plugins.providerRoutes,
      Plugins.pretendedSignUps(models["user"]!),
      // The database has the token of a session, but not its signature.
      bearer({ requireSignature: true })
    ]
  }
  return complete
})

const merge = (defaults: any, given: any): any =>
  Predicate.isObject(defaults) && Predicate.isObject(given)
    ? Record.union(defaults, given, merge)
    : (given ?? defaults)

interface Rule {
  readonly max: number
  readonly window: number
}

/**
 * better-auth counts by `ADDRESS|PATH`, and each count is a document. So all paths that a visitor can make up, also
 * those with a parameter, share the count of their rule.
 */
const countOf = (key: string, { max, window }: Rule, isRoute: (path: string) => boolean) => {
  const at = key.indexOf("|") + 1
  return isRoute(key.slice(at)) ? key : `${key.slice(0, at)}${max} in ${window}`
}

const makeLimiter = Effect.fnUntraced(function* (isRoute: (path: string) => boolean) {
  const limiter = Context.get(yield* Layer.build(RateLimiterDistri.layer()), RateLimiter)
  return (key: string, rule: Rule) =>
    run(
      limiter
        .consume({
          key: `better-auth/${countOf(key, rule, isRoute)}`,
          limit: rule.max,
          window: Duration.seconds(rule.window)
        })
        .pipe(
          Effect.as({ allowed: true, retryAfter: null }),
          Effect.catchReason("RateLimiterError", "RateLimitExceeded", ({ retryAfter }) =>
            Effect.succeed({
              allowed: false,
              retryAfter: Math.ceil(Duration.toSeconds(retryAfter))
            })
          )
        )
    ).catch((error) => {
      noteFault(error)
      throw error
    })
})

const levels = { debug: "Debug", info: "Info", warn: "Warn", error: "Error" } as const

const makeLog = Effect.map(
  FiberSet.makeRuntime(),
  (fork) =>
    (level: keyof typeof levels, message: string, ...details: Array<unknown>) => {
      const isExpected =
        String(message).includes("Base URL is not set") ||
        details.some(
          (error) =>
            error instanceof Store.RunEnded ||
            isFull(error) ||
            (isAPIError(error) && error.statusCode < 500)
        )
      fork(
        Effect.logWithLevel(isExpected ? "Debug" : levels[level])(
          `better-auth: ${message}`,
          ...details
        )
      )
    }
)
