/** The part that runs in a gateway. It needs no right to the database. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import { Client } from "@distri/core/Client"
import type { AccountRequest, Accounts } from "@distri/gateway/Accounts"
import type { Address } from "@distri/rpc/transport/Address"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import type { Login } from "./BetterAuth.ts"
import { needsHash } from "./services.ts"
import type { Settings } from "./settings.ts"
import { keyPrefix } from "./users.ts"

const setOrigin = `set BETTER_AUTH_URL, or the option baseURL of BetterAuth.make, to where browsers find the gateway, such as https://app.example.com`
const forgedLinks = `a visitor could choose the host in the links of mails; ${setOrigin}`
const loopback = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i

export const makeAccounts = (settings: Settings): Accounts<Login> => {
  const { decodeUser, isDev, origin, path, sendsMail, services } = settings
  /** Then better-auth takes it from the header `Host`, where a gateway admits any IP address (AC26). */
  const lacksOrigin = origin === undefined && !isDev
  const spread = makeSpreading(settings)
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

/** After these errors the request has not started, and any other node may serve it. */
const notStarted: ReadonlySet<string> = new Set([
  "CloudUnreachable",
  "Draining",
  "NotReady",
  "Overloaded",
  "ServiceNotFound"
])

/**
 * Sends the requests that need a hash to all nodes in equal parts (FA25). `Placement` would leave them on the node in
 * the gateway's process, which also serves that gateway's pages.
 */
const makeSpreading = ({ services: { Respond } }: Settings) => {
  /** The node of each request in flight. */
  const inFlight: Array<string> = []
  const countAt = (address: string) => inFlight.filter((each) => each === address).length

  let running = 0

  const spread = Effect.fnUntraced(function* (request: AccountRequest) {
    const { call, nodes } = yield* Client
    const views = Option.getOrUndefined(yield* Stream.runHead(nodes))?.values() ?? []
    const addresses = Array.from(views)
      .filter(({ info, status }) => status === "up" && info.state === "ready")
      .filter(({ info }) => offers(info, Respond))
      .map(({ info }) => info.address as Address)
    if (addresses.length < 2) return yield* call(Respond, request)
    const node = (yield* Random.shuffle(addresses)).reduce((best, each) =>
      countAt(each) < countAt(best) ? each : best
    )
    inFlight.push(node)
    return yield* call(Respond, request, { node }).pipe(
      Effect.catchIf(
        ({ _tag }) => notStarted.has(_tag),
        () => call(Respond, request)
      ),
      Effect.ensuring(Effect.sync(() => inFlight.splice(inFlight.indexOf(node), 1)))
    )
  })

  // A lone request goes where any other call does.
  return (request: AccountRequest) =>
    Effect.suspend(() =>
      running++ === 0 ? Client.use(({ call }) => call(Respond, request)) : spread(request)
    ).pipe(Effect.ensuring(Effect.sync(() => running--)))
}
