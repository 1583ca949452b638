/** Distri's own plugins, which better-auth gets after those of the program. */
import type { BetterAuthPlugin, GenericEndpointContext } from "better-auth"
import type { DBAdapter } from "better-auth/adapters"
import {
  createAuthEndpoint,
  createAuthMiddleware,
  sensitiveSessionMiddleware
} from "better-auth/api"
import * as Arrays from "effect/Array"
import * as Record from "effect/Record"
import type { Model } from "./models.ts"
import { noteProvider, noteRoute, noteSession, takeFailedRead } from "./promises.ts"
import { originsHeader } from "./services.ts"

export const gatewayOrigins: BetterAuthPlugin = {
  id: "distri",
  init: () => ({
    options: { trustedOrigins: (request) => request?.headers.get(originsHeader)?.split(" ") ?? [] }
  })
}

const notingSession = {
  before: async (_: unknown, request: GenericEndpointContext | null) =>
    noteSession(request?.context.session?.session.id)
}

const notingRoute = {
  before: async (_: unknown, request: GenericEndpointContext | null) => noteRoute(request?.path)
}

/** Tells the adapter which session outlasts a new password (AC51), and how a user is verified (AC52). */
export const ownSession: BetterAuthPlugin = {
  id: "distri-own-session",
  init: () => ({
    options: {
      databaseHooks: {
        account: { create: notingSession, update: notingSession },
        user: { update: notingRoute }
      }
    }
  })
}

/** Only with this option does a provider's sign-in send the link to an unverified user (AC50). */
export const verifyingProviders: BetterAuthPlugin = {
  id: "distri-verifying-providers",
  hooks: {
    before: [
      {
        matcher: ({ path }) => /callback|^\/sign-in\/social/.test(path ?? ""),
        handler: createAuthMiddleware(async ({ context }) => {
          for (const provider of context.socialProviders)
            provider.options = { ...provider.options, requireEmailVerification: true } as never
        })
      }
    ]
  }
}

const after = (
  id: string,
  route: string,
  handler: ReturnType<typeof createAuthMiddleware>
): BetterAuthPlugin => ({
  id,
  hooks: { after: [{ matcher: ({ path }) => path === route, handler }] }
})

/** The plugin for API keys hides its options, so only a new key shows that it has the default limit (AC31). */
export const keyLimitWarning = (): BetterAuthPlugin => {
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
  return after("distri-key-limit", "/api-key/create", handler)
}

/** That route answers any failure with an empty list (AC34). */
export const failedLists = after(
  "distri-lists",
  "/admin/list-users",
  createAuthMiddleware(async ({ context }) => {
    const error = takeFailedRead()
    if (error !== undefined && Object(context.returned).total === 0) throw error
  })
)

/** Marks the routes that store a provider's profile, also those of the plugins for One Tap and SSO (AC48). */
export const providerRoutes: BetterAuthPlugin = {
  id: "distri-providers",
  hooks: {
    before: [
      {
        matcher: ({ path = "" }) => /\b(?:callback|social|saml2)\b/.test(path),
        handler: createAuthMiddleware(async () => noteProvider())
      }
    ]
  }
}

/** For a taken address, a sign-up may only pretend. It must refuse the same, or that would tell who has an account. */
export const pretendedSignUps = ({ fields }: Model) =>
  after(
    "distri-sign-ups",
    "/sign-up/email",
    createAuthMiddleware(async ({ body, context }) => {
      const { token, user } = Object(context.returned)
      if (token !== null || !user || (await context.internalAdapter.findUserById(user.id))) return
      const isGiven = (field: Model["fields"][string], key: string) =>
        key in body && field.input !== false && !["createdAt", "updatedAt"].includes(key)
      const given = Record.map(Record.filter(fields, isGiven), ({ transform, validator }, key) =>
        transform?.input || validator?.input ? user[key] : body[key]
      )
      const stored = await rehearse(context.adapter, { ...given, email: body.email.toLowerCase() })
      for (const key of Object.keys(given)) if (key in user) user[key] = stored[key]
    })
  )

class Rehearsed extends Error {
  row: Record<string, unknown> = {}
}

/** Stores a user as if the address were free, in a transaction that never commits. */
const rehearse = (adapter: DBAdapter, data: { readonly email: string }) =>
  adapter
    .transaction(async (tx) => {
      const where = [{ field: "email", value: data.email }]
      const holder = await tx.findOne<{ id: string }>({ model: "user", where })
      if (holder) await tx.updateMany({ model: "user", where, update: { email: holder.id } })
      throw Object.assign(new Rehearsed(), { row: await tx.create({ model: "user", data }) })
    })
    .catch((error) => {
      if (error instanceof Rehearsed) return error.row
      throw error
    })

const sessionsAtOnce = 2000

/** In place of better-auth's route, which starts a write for each session, all at once (AC34). */
export const otherSessions: BetterAuthPlugin = {
  id: "distri-sessions",
  endpoints: {
    revokeOtherSessions: createAuthEndpoint(
      "/revoke-other-sessions",
      { method: "POST", requireHeaders: true, use: [sensitiveSessionMiddleware] },
      async ({ context: { internalAdapter, session: own }, json }) => {
        const others = async () =>
          (await internalAdapter.listSessions(own.user.id))
            .map(({ token }) => token)
            .filter((token) => token !== own.session.token)
        for (const tokens of Arrays.chunksOf(await others(), sessionsAtOnce))
          await internalAdapter.deleteSessions(tokens)
        // A hook that keeps one session has kept all that were to go with it.
        for (const token of await others()) await internalAdapter.deleteSession(token)
        return json({ status: true })
      }
    )
  }
}
