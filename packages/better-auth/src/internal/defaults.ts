/** The options that fit better-auth to a cloud. Those of the program win (AC28, AC29). */
import * as RateLimiterDistri from "@distri/core/client/RateLimiterDistri"
import { addressHeader } from "@distri/core/rpc/Limit"
import type { BetterAuthOptions, BetterAuthPlugin } from "better-auth"
import { createAuthMiddleware, isAPIError } from "better-auth/api"
import { hashPassword, verifyPassword } from "better-auth/crypto"
import { bearer } from "better-auth/plugins/bearer"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import { RateLimiter } from "effect/persistence/RateLimiter"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import * as Semaphore from "effect/Semaphore"
import * as Adapter from "./adapter.ts"
import { addInvitations, senders } from "./mails.ts"
import { noteFault, run } from "./promises.ts"
import type { Settings } from "./settings.ts"
import * as Store from "./store.ts"

export const makeOptions = Effect.fnUntraced(function* (settings: Settings) {
  const { isDev, isTest, models, options, origin, secret } = settings
  const store = yield* Store.make
  // Hashes share four threads with the disk, so a crowd of logins would hold up the log.
  const threads = Semaphore.makeUnsafe(2)
  const inTurn = <A>(work: () => Promise<A>) => run(threads.withPermit(Effect.promise(work)))
  const defaults: BetterAuthOptions = {
    emailAndPassword: {
      enabled: false,
      revokeSessionsOnPasswordReset: true,
      password: {
        hash: (password) => inTurn(() => hashPassword(password)),
        verify: (attempt) => inTurn(() => verifyPassword(attempt))
      }
    },
    account: { encryptOAuthTokens: true },
    verification: { storeIdentifier: "hashed", disableCleanup: true },
    rateLimit: {
      enabled: !isDev && !isTest,
      customStorage: { consume: yield* makeLimiter },
      // Each page asks for it, and a count is a write.
      customRules: { "/get-session": false }
    },
    advanced: {
      ipAddress: { ipAddressHeaders: [addressHeader] },
      // These two would otherwise depend on NODE_ENV.
      useSecureCookies: origin?.startsWith("https:") === true,
      disableOriginCheck: false
    },
    experimental: { instrumentation: { enabled: false } },
    logger: { log: yield* makeLog }
  }
  const hasMail = isDev || options.mail !== undefined
  if (hasMail) addInvitations(settings)
  const complete: BetterAuthOptions = {
    ...merge(hasMail ? merge(defaults, senders) : defaults, options),
    secret,
    baseURL: origin,
    telemetry: { enabled: false },
    database: (all: BetterAuthOptions) => Adapter.make(store, models, all),
    // The database has the token of a session, but not its signature.
    plugins: [
      ...(options.plugins ?? []),
      gatewayOrigins,
      keyLimitWarning(),
      bearer({ requireSignature: true })
    ]
  }
  return complete
})

const merge = (defaults: any, given: any): any =>
  Predicate.isObject(defaults) && Predicate.isObject(given)
    ? Record.union(defaults, given, merge)
    : (given ?? defaults)

/** The node sets it on each request. */
export const originsHeader = "distri-origins"

const gatewayOrigins: BetterAuthPlugin = {
  id: "distri",
  init: () => ({
    options: { trustedOrigins: (request) => request?.headers.get(originsHeader)?.split(" ") ?? [] }
  })
}

/** The plugin for API keys hides its options, so only a new key shows that it has the default limit (AC31). */
const keyLimitWarning = (): BetterAuthPlugin => {
  let hasWarned = false
  const handler = createAuthMiddleware(async ({ context }) => {
    const { rateLimitEnabled, rateLimitMax, rateLimitTimeWindow } = Object(context.returned)
    const isDefault = rateLimitEnabled && rateLimitMax === 10 && rateLimitTimeWindow === 86_400_000
    if (hasWarned || !isDefault) return
    hasWarned = true
    context.logger.warn(
      "the default rateLimit locks an API key out for a day after ten calls; write apiKey({ rateLimit: { enabled: false } }), and give your services a limit"
    )
  })
  return {
    id: "distri-key-limit",
    hooks: { after: [{ matcher: ({ path }) => path === "/api-key/create", handler }] }
  }
}

const makeLimiter = Effect.gen(function* () {
  const limiter = Context.get(yield* Layer.build(RateLimiterDistri.layer()), RateLimiter)
  return (key: string, { max, window }: { max: number; window: number }) =>
    run(
      limiter
        .consume({ key: `better-auth/${key}`, limit: max, window: Duration.seconds(window) })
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
            error instanceof Store.RunEnded || (isAPIError(error) && error.statusCode < 500)
        )
      fork(
        Effect.logWithLevel(isExpected ? "Debug" : levels[level])(
          `better-auth: ${message}`,
          ...details
        )
      )
    }
)
