/** Finds the API key of a request, if its configuration lets it stand for its user (AC24). */
import type { Auth, BetterAuthPlugin } from "better-auth"
import { isAPIError } from "better-auth/api"
import { KeyLimited, originsHeader } from "./services.ts"

interface Key {
  readonly id: string
  readonly referenceId: string
  readonly permissions: object | null
}

interface Refusal {
  readonly code?: string
  readonly details?: { readonly tryAgainIn: number }
}

type Found = Key | KeyLimited | null

export const findKey = async (auth: Auth, token: string): Promise<Found> => {
  const plugins: ReadonlyArray<BetterAuthPlugin> = auth.options.plugins ?? []
  const plugin = plugins.find(({ id }) => id === "api-key")
  if (plugin === undefined) return null
  const headers = loginHeaders.get(plugin) ?? headersOfLogins(plugin)
  loginHeaders.set(plugin, headers)
  for (const header of headers) {
    const found =
      (await asSession(auth, header, token)) ??
      // A `customAPIKeyGetter` that reads this header expects its scheme.
      (header === "authorization" ? await asSession(auth, header, `Bearer ${token}`) : null)
    if (found !== null) return found
  }
  if (headers.size === 0 && !explained.has(plugin)) {
    explained.add(plugin)
    const { logger } = await auth.$context
    logger.warn(
      "a bearer token was refused; to take API keys as logins, write apiKey({ enableSessionForAPIKeys: true })"
    )
  }
  return null
}

const explained = new WeakSet<BetterAuthPlugin>()

const loginHeaders = new WeakMap<BetterAuthPlugin, ReadonlySet<string>>()

/** The plugin hides its configurations, but its hook looks at the headers of those with `enableSessionForAPIKeys`. */
const headersOfLogins = ({ hooks }: BetterAuthPlugin): ReadonlySet<string> => {
  const names = new Set<string>()
  const headers = { get: (name: string) => (names.add(name.toLowerCase()), null) }
  for (const { matcher } of hooks?.before ?? []) matcher({ headers } as never)
  return names
}

/**
 * No route takes an API key as a login, wherever a configuration finds it in the request. The key
 * could otherwise manage its account, and so make a key without its own `permissions`.
 */
export const withoutKeysAtRoutes = (plugin: BetterAuthPlugin): BetterAuthPlugin => {
  if (plugin.id !== "api-key") return plugin
  const before = plugin.hooks?.before?.map((hook): typeof hook => ({
    ...hook,
    matcher: (context) => !context.request?.headers.has(originsHeader) && hook.matcher(context)
  }))
  return { ...plugin, hooks: { ...plugin.hooks, ...(before && { before }) } }
}

/**
 * Counts one use of the key, unless it is of another configuration. The plugin's hook answers in place of the route,
 * so neither `customSession` nor an `after` hook runs.
 */
const asSession = async (auth: Auth, header: string, token: string): Promise<Found> => {
  const found = await auth.api
    .getSession({ headers: new Headers({ [header]: token }) })
    .catch((error) => {
      if (isAPIError(error) && error.statusCode < 500) return limitOf(error.body)
      throw error
    })
  if (found === null || found instanceof KeyLimited) return found
  const { adapter } = await auth.$context
  const where = [{ field: "id", value: found.session.id }]
  const key = await adapter.findOne<Key & { permissions: unknown }>({ model: "apikey", where })
  const permissions: unknown = key?.permissions
  return (
    key && { ...key, permissions: typeof permissions === "string" ? JSON.parse(permissions) : null }
  )
}

const limitOf = (error: Refusal | null | undefined) =>
  error?.code === "RATE_LIMITED" || error?.code === "USAGE_EXCEEDED"
    ? new KeyLimited({
        message: "this API key is beyond the rateLimit or the quota that the plugin apiKey gave it",
        retryAfterMs: error.details?.tryAgainIn ?? 0
      })
    : null
