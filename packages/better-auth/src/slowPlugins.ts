/**
 * Keeps a silent OpenID provider from holding up a node (AC47).
 *
 * better-auth serves nothing until the `init` of each plugin has ended, and that of `genericOAuth` fetches discovery
 * documents without a timeout. But that plugin retries a provider, with a timeout, when a request names it.
 *
 * **Gotcha**: its list of such providers, `genericOAuthPendingDiscovery`, is not in its types.
 */
import type { BetterAuthPlugin } from "better-auth"
import type { GenericOAuthConfig } from "better-auth/plugins/generic-oauth"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { run } from "./promises.ts"

type Init = NonNullable<BetterAuthPlugin["init"]>
type Context = Parameters<Init>[0]

const timeoutSeconds = 5

export const withInitTimeout = (plugin: BetterAuthPlugin): BetterAuthPlugin => {
  if (plugin.init === undefined) return plugin
  const init = (context: Context) => {
    const result: unknown = plugin.init!(context)
    return result instanceof Promise ? awaitInit(plugin, context, result) : result
  }
  return { ...plugin, init: init as Init }
}

const awaitInit = async (plugin: BetterAuthPlugin, context: Context, result: Promise<unknown>) => {
  const ended = Effect.promise(() => result)
  if (Option.isSome(await run(Effect.timeoutOption(ended, timeoutSeconds * 1000)))) return result
  if (plugin.id === "generic-oauth") return postpone(plugin.options!["config"], context, result)
  // Any other plugin may guard something, so it cannot be left out.
  context.logger.warn(
    `the plugin "${plugin.id}" has not initialized in ${timeoutSeconds} s, and the node cannot start without it`
  )
  return result
}

const postpone = (
  configs: ReadonlyArray<GenericOAuthConfig>,
  context: Context,
  result: Promise<unknown>
) => {
  const names = configs.filter((each) => each.discoveryUrl).map((each) => `"${each.providerId}"`)
  context.logger.warn(
    `the discoveryUrl of the provider ${names.join(" or ")} has not responded in ${timeoutSeconds} s; the node starts anyway, and retries at the next sign-in with that provider`
  )
  const pending = new Map(configs.map((config) => [config.providerId, config]))
  const addLate = (late: unknown) => {
    for (const provider of (late as { context: Context }).context.socialProviders)
      if (!context.socialProviders.includes(provider) && pending.delete(provider.id))
        context.socialProviders.unshift(provider)
  }
  result
    .then(addLate)
    .catch((error) => context.logger.error("the plugin genericOAuth has failed", error))
  return { context: { genericOAuthPendingDiscovery: pending } }
}
