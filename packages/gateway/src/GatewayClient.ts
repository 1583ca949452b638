/** Provides the ordinary `Client` in a browser, over a WebSocket to a gateway. */
import { Client } from "@distri/core/client/Client"
import * as FramedSocket from "@distri/core/transport/FramedSocket"
import { DialFailed, Transport } from "@distri/core/transport/Transport"
import * as TransportLimits from "@distri/core/transport/TransportLimits"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Wire from "./internal/websocket/wire.ts"

/** @category models */
export interface Options {
  /** The gateway's URL, such as `https://api.example.com`, or `location.origin` if it serves the page. */
  readonly url: string | URL
  /**
   * The credential for the gateway's `authenticate`. If it is an effect, it runs for each new connection. The
   * browser sends its cookies with or without a token.
   */
  readonly token?: string | Effect.Effect<string> | undefined
}

/**
 * A client with the permissions that the gateway gives to its user. It reconnects automatically.
 *
 * @category layers
 */
export const layer = (options: Options): Layer.Layer<Client> =>
  // To the client, the gateway is the only node, so it keeps one connection open. The seed is a placeholder:
  // the transport dials `url`.
  Client.layer({ seeds: [Wire.address], warm: 1 }).pipe(
    Layer.provide([Layer.effect(Transport, makeTransport(options)), SecureRandom.layerWebCrypto]),
    Layer.orDie
  )

const makeTransport = Effect.fnUntraced(function* ({ token, url }: Options) {
  if (!/^(http|ws)s?:\/\//.test(String(url)))
    throw new TypeError(`"${url}" is not the URL of a gateway; write it like http://127.0.0.1:8080`)
  const base = String(url).replace(/^http/, "ws").replace(/\/$/, "")
  const socketUrl = base.endsWith(Wire.path) ? base : base + Wire.path
  const limits = yield* TransportLimits.current
  // Browsers do not tell a page why a WebSocket failed to open.
  const reason = `${socketUrl} accepted no WebSocket; check that the gateway runs, and that its "hosts" and "origins" options allow this page`
  const failDial = Effect.fail(new DialFailed({ address: Wire.address, reason }))

  const open = Effect.gen(function* () {
    const protocols = Wire.protocolsFor(Effect.isEffect(token) ? yield* token : token)
    const socket = yield* Effect.acquireRelease(
      Effect.sync(() => new WebSocket(socketUrl, protocols)),
      (socket) => Effect.sync(() => socket.close())
    )
    yield* Effect.callback<void, DialFailed>((resume) => {
      socket.addEventListener("open", () => resume(Effect.void))
      socket.addEventListener("error", () => resume(failDial))
    })
    return Wire.toByteSocket(socket)
  }).pipe(Effect.timeoutOrElse({ duration: limits.dialTimeout, orElse: () => failDial }))

  return Transport.of({
    dial: () => FramedSocket.make(open, { remote: socketUrl, limits }),
    listen: () => Effect.die(new Error("a client of a gateway cannot listen"))
  })
})
