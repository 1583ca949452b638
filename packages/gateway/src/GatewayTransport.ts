/** Connects a client to a gateway, over a WebSocket. Runs in browsers. */
import { Claimant, Interceptor } from "@distri/rpc/calls/Interceptor"
import * as FramedSocket from "@distri/rpc/transport/FramedSocket"
import { DialFailed, Transport } from "@distri/rpc/transport/Transport"
import * as TransportLimits from "@distri/rpc/transport/TransportLimits"
import * as Cause from "effect/Cause"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import { constTrue } from "effect/Function"
import * as Layer from "effect/Layer"
import { intercept } from "./page/intercept.ts"
import { Session, type Socket } from "./page/Session.ts"
import * as Wire from "./websocket/wire.ts"

export { Outbox } from "./page/Outbox.ts"
export { Session }

/** @category models */
export interface Options {
  /** The gateway's URL, such as `https://example.com/api`, or `location.origin` if it serves the page. */
  readonly url: string | URL
  /**
   * The credential for the gateway's `authenticate`. An effect or a function gives the current one, and is asked
   * often. If it fails, the client tries again. The browser sends its cookies with or without a token.
   */
  readonly token?:
    | string
    | Effect.Effect<string | null | undefined, unknown>
    | (() => string | null | undefined | PromiseLike<string | null | undefined>)
    | undefined
  /** Whether mutations take effect in the order of their calls. With `false` they run side by side. Default: true. */
  readonly ordered?: boolean | undefined
}

/**
 * Builds `clientLayer`, which is `Client.layer` or `LightClient.layer`, for a gateway. A `session` takes the place
 * of `token`, and may outlast the layer.
 *
 * @category layers
 */
export const connect = <A, E>(
  clientLayer: (options: {
    readonly seeds: ReadonlyArray<string>
    readonly warm: number
  }) => Layer.Layer<A, E, Transport | SecureRandom.SecureRandom>,
  { ordered = true, token, url }: Options,
  session?: Session
): Layer.Layer<A> =>
  Effect.gen(function* () {
    const current = session ?? new Session(token)
    if (current.tokens.canRenew) yield* Effect.forkScoped(current.watch)
    const page = yield* (yield* SecureRandom.SecureRandom).uuidV4()
    // To the client, the gateway is the only node, so it keeps one connection open. The seed is a placeholder:
    // the transport dials `url`.
    return Layer.provide(clientLayer({ seeds: [Wire.address], warm: 1 }), [
      Layer.succeed(Transport, yield* makeTransport(url, current)),
      Layer.succeed(Claimant, current),
      Layer.succeed(Interceptor, intercept(current, page, ordered))
    ])
  }).pipe(Layer.unwrap, Layer.provide(SecureRandom.layerWebCrypto), Layer.orDie)

const makeTransport = Effect.fnUntraced(function* (url: Options["url"], session: Session) {
  const socketUrl = socketUrlOf(String(url))
  const remote = withoutSecrets(socketUrl)
  const limits = yield* TransportLimits.current
  const inTime = <A, R>(step: Effect.Effect<A, DialFailed, R>, reason: string) =>
    Effect.timeoutOrElse(step, { duration: limits.dialTimeout, orElse: () => failDial(reason) })
  // Browsers do not tell a page why a WebSocket failed to open.
  const notAccepted = `${remote} accepted no WebSocket; check that the gateway runs, and that its "hosts" and "origins" options allow this page`

  const currentToken = inTime(
    Effect.catchCause(session.token, (cause) =>
      failDial(`the option token failed: ${Cause.squash(cause)}`)
    ),
    "the option token gave no result in time"
  )

  const open = Effect.gen(function* () {
    session.socket = undefined
    const token = yield* currentToken
    const protocols = Wire.protocolsFor(token, session.tokens.canRenew)
    const socket = yield* Effect.acquireRelease(
      // The constructor's own error would repeat the URL.
      Effect.try(() => new WebSocket(socketUrl, protocols)).pipe(
        Effect.catch(() => failDial(notAccepted))
      ),
      (socket) => Effect.sync(() => socket.close())
    )
    yield* attach(session, socket, token)
    const opened = Effect.callback<void, DialFailed>((resume) => {
      socket.addEventListener("open", () => resume(Effect.void))
      socket.addEventListener("error", () => resume(failDial(notAccepted)))
    })
    yield* inTime(opened, notAccepted)
    return Wire.toByteSocket(socket, constTrue)
  })

  return Transport.of({
    dial: () => FramedSocket.make(open, { remote, limits }),
    listen: () => Effect.die(new Error("a client of a gateway cannot listen"))
  })
})

const failDial = (reason: string) => Effect.fail(new DialFailed({ address: Wire.address, reason }))

/** Exchanges the text messages of a socket that was opened with the token `sent`. */
const attach = Effect.fnUntraced(function* (session: Session, webSocket: WebSocket, sent: string) {
  const send = (token: string) => webSocket.send(Wire.protocolsFor((sent = token), true).join())
  const socket: Socket = {
    isGreeted: false,
    offer: (token) => {
      if (token === sent) return
      if (socket.isGreeted) send(token)
      else if (sent === "") webSocket.close()
    }
  }
  webSocket.addEventListener("open", () => (session.socket = socket))
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      if (session.socket === socket) session.socket = undefined
    })
  )
  const fork = yield* FiberSet.makeRuntime<never>()
  webSocket.addEventListener("message", ({ data }) => {
    if (data === Wire.renewal) fork(Effect.ignoreCause(Effect.map(session.token, send)))
    else if (typeof data === "string" && data.startsWith("{") && session.socket === socket) {
      const greeting: Wire.Greeting = JSON.parse(data)
      socket.isGreeted = greeting.user !== undefined
      session.onGreeting(greeting)
    }
  })
})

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
