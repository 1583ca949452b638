/** Connects a client to a gateway, over a WebSocket. Runs in browsers. */
import * as FramedSocket from "@distri/core/transport/FramedSocket"
import { DialFailed, Transport } from "@distri/core/transport/Transport"
import * as TransportLimits from "@distri/core/transport/TransportLimits"
import * as Cause from "effect/Cause"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Layer from "effect/Layer"
import * as Wire from "./internal/websocket/wire.ts"

/** @category models */
export interface Options {
  /** The gateway's URL, such as `https://example.com/api`, or `location.origin` if it serves the page. */
  readonly url: string | URL
  /**
   * The credential for the gateway's `authenticate`. An effect or a function runs for each new connection, and
   * when the gateway no longer accepts the last token. If it fails, the client tries again. The browser sends
   * its cookies with or without a token.
   */
  readonly token?:
    | string
    | Effect.Effect<string | undefined, unknown>
    | (() => string | undefined | PromiseLike<string | undefined>)
    | undefined
}

/** Builds `clientLayer`, which is `Client.layer` or `LightClient.layer`, for a gateway. @category layers */
export const connect = <A, E>(
  clientLayer: (options: {
    readonly seeds: ReadonlyArray<string>
    readonly warm: number
  }) => Layer.Layer<A, E, Transport | SecureRandom.SecureRandom>,
  options: Options
): Layer.Layer<A> =>
  // To the client, the gateway is the only node, so it keeps one connection open. The seed is a placeholder:
  // the transport dials `url`.
  clientLayer({ seeds: [Wire.address], warm: 1 }).pipe(
    Layer.provide([Layer.effect(Transport, makeTransport(options)), SecureRandom.layerWebCrypto]),
    Layer.orDie
  )

const makeTransport = Effect.fnUntraced(function* ({ token, url }: Options) {
  const socketUrl = socketUrlOf(String(url))
  const remote = withoutSecrets(socketUrl)
  const limits = yield* TransportLimits.current
  const inTime = <A, R>(step: Effect.Effect<A, DialFailed, R>, reason: string) =>
    Effect.timeoutOrElse(step, { duration: limits.dialTimeout, orElse: () => failDial(reason) })
  // Browsers do not tell a page why a WebSocket failed to open.
  const notAccepted = `${remote} accepted no WebSocket; check that the gateway runs, and that its "hosts" and "origins" options allow this page`

  const canRenew = typeof token === "function" || Effect.isEffect(token)
  const currentProtocols = inTime(
    Effect.map(tokenOf(token), (current) => Wire.protocolsFor(current, canRenew)).pipe(
      Effect.catchCause((cause) => failDial(`the option token failed: ${Cause.squash(cause)}`))
    ),
    "the option token gave no result in time"
  )

  const open = Effect.gen(function* () {
    const protocols = yield* currentProtocols
    const socket = yield* Effect.acquireRelease(
      // The constructor's own error would repeat the URL.
      Effect.try(() => new WebSocket(socketUrl, protocols)).pipe(
        Effect.catch(() => failDial(notAccepted))
      ),
      (socket) => Effect.sync(() => socket.close())
    )
    const fork = yield* FiberHandle.makeRuntime<never>()
    const sendToken = Effect.map(currentProtocols, (current) => socket.send(current.join()))
    const opened = Effect.callback<void, DialFailed>((resume) => {
      socket.addEventListener("open", () => resume(Effect.void))
      socket.addEventListener("error", () => resume(failDial(notAccepted)))
    })
    yield* inTime(opened, notAccepted)
    return Wire.toByteSocket(socket, (text) => {
      if (text === Wire.renewal) fork(Effect.ignore(sendToken))
      return text === Wire.renewal
    })
  })

  return Transport.of({
    dial: () => FramedSocket.make(open, { remote, limits }),
    listen: () => Effect.die(new Error("a client of a gateway cannot listen"))
  })
})

const failDial = (reason: string) => Effect.fail(new DialFailed({ address: Wire.address, reason }))

const tokenOf = (token: Options["token"]): Effect.Effect<string | undefined, unknown> => {
  if (Effect.isEffect(token)) return token
  return typeof token === "function"
    ? Effect.promise(() => Promise.resolve(token()))
    : Effect.succeed(token)
}

const socketUrlOf = (url: string) => {
  const [, secure, base, query = ""] =
    /^(?:http|ws)(s?):\/\/([^?#]+?)\/?(\?[^#]*)?(?:#.*)?$/.exec(url) ?? []
  if (base === undefined)
    throw new TypeError(
      `"${withoutSecrets(url)}" is not the URL of a gateway; write it like http://127.0.0.1:8080`
    )
  return `ws${secure}://${base}${base.endsWith(Wire.path) ? "" : Wire.path}${query}`
}

/** Leaves out the user, the password and the query. It takes text, because an invalid URL may have them too. */
const withoutSecrets = (url: string) => url.replace(/^(\w+:\/\/)?.*@/s, "$1").replace(/[?#].*/s, "")
