/** The part that runs in a gateway. It needs no right to the database. */
import { Client } from "@distri/core/Client"
import type { Accounts } from "@distri/gateway/Accounts"
import * as Effect from "effect/Effect"
import type { Login } from "./BetterAuth.ts"
import { needsHash } from "./services.ts"
import type { Settings } from "./settings.ts"
import * as Spreading from "./spreading.ts"
import { keyPrefix } from "./users.ts"

const setOrigin = `set BETTER_AUTH_URL, or the option baseURL of BetterAuth.make, to where browsers find the gateway, such as https://app.example.com`
const forgedLinks = `a visitor could choose the host in the links of mails; ${setOrigin}`
const loopback = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i

export const makeAccounts = (settings: Settings): Accounts<Login> => {
  const { decodeUser, isDev, origin, path, sendsMail, services } = settings
  /** Then better-auth takes it from the header `Host`, where a gateway admits any IP address (AC26). */
  const lacksOrigin = origin === undefined && !isDev
  const spread = Spreading.make(settings)
  return {
    user: settings.user,
    path,
    origin,
    check: ({ isLoopback, isNamed }) => {
      // Throws without a secret, which every process of a deployment must have.
      settings.secrets()
      if (!lacksOrigin) return
      if (isNamed)
        throw new TypeError(
          `the accounts cannot know whether their cookies need HTTPS; ${setOrigin}`
        )
      if (sendsMail && !isLoopback) throw new TypeError(forgedLinks)
    },
    isCounted: ({ sessionId }) => sessionId.startsWith(keyPrefix),
    respond: (request) =>
      lacksOrigin && sendsMail && !loopback.test(request.headers["host"] ?? "")
        ? Effect.fail({ _tag: "NotAuthorized", message: forgedLinks })
        : withCure(
            needsHash(request)
              ? spread(request)
              : Client.use(({ call }) => call(services.Respond, request))
          ),
    authenticate: Effect.fnUntraced(function* ({
      headers,
      token = String(headers["x-api-key"] ?? "")
    }) {
      // A cookie must not stand in for a token that is refused.
      const cookie = token ? "" : String(headers["cookie"] ?? "")
      if (!token && !cookie) return undefined
      const json = yield* withCure((yield* Client).call(services.Identify, { token, cookie }))
      if (json === null) return undefined
      const user = yield* Effect.try({ try: () => decodeUser(json), catch: misfit })
      if (
        JSON.parse(json).permissions &&
        user.sessionId.startsWith(keyPrefix) &&
        !("permissions" in user)
      )
        return yield* Effect.fail({ _tag: "NotAuthorized", message: permissionsIgnored })
      return user
    })
  }
}

const misfit = (error: unknown) => ({
  _tag: "NotAuthorized",
  message: `this account does not fit the schema of the user: ${Object(error).message}`
})

const permissionsIgnored =
  "this API key has permissions, which no handler could see; add the field permissions to the schema of the user"

const withCure = Effect.mapError((error: { readonly _tag: string; readonly message: string }) =>
  error._tag === "ServiceNotFound"
    ? {
        _tag: "NotReady",
        message:
          "no node has the accounts; provide auth.layer to CloudNode.layer, or give App.make the option accounts"
      }
    : error
)
