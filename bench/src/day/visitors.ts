/** What a browser does: it signs in, and then connects to the gateway's WebSocket with its cookie. */
import { Client, type FullClient } from "@distri/core"
import * as GatewayClient from "@distri/gateway/GatewayClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { emailOf, password } from "./seed.ts"

export type Headers = Readonly<Record<string, string>>

/** What all tabs of this process have received over their WebSockets. */
export const received = { frames: 0, bytes: 0 }

/** A browser adds its headers by itself. Here, the query of the URL says whose they are. */
const headersByQuery = new Map<string, Headers>()
globalThis.WebSocket = class extends WebSocket {
  constructor(url: string, protocols: Array<string>) {
    const [address, query] = url.split("?")
    super(address!, { protocols, headers: headersByQuery.get(query!) } as never)
    this.addEventListener("message", ({ data }) => {
      received.frames += 1
      received.bytes += data.byteLength ?? data.length
    })
  }
} as never

/** Each visitor has an address, which is only the text of a header: all connect over loopback. */
export const signIn = async (origin: string, org: number, user: number, visitor: number) => {
  const headers = { origin, "x-forwarded-for": `198.18.${visitor >> 8}.${visitor & 255}` }
  const reply = await fetch(`${origin}/api/auth/sign-in/email`, {
    method: "POST",
    headers: { ...headers, "content-type": "application/json" },
    body: JSON.stringify({ email: emailOf(org, user), password })
  })
  const cookies = reply.headers.getSetCookie().map((cookie) => cookie.split(";")[0])
  return {
    status: reply.status,
    text: await reply.text(),
    headers: { ...headers, cookie: cookies.join("; ") }
  }
}

export interface Tab {
  readonly client: FullClient
  /** Rejects with the service's error. */
  readonly call: (service: any, payload?: unknown) => Promise<any>
  readonly run: <A>(effect: Effect.Effect<A, unknown>) => Promise<A>
  /** Starts subscriptions, which last until the tab is closed. */
  readonly keep: (effect: Effect.Effect<unknown, unknown, any>) => void
  readonly close: () => Promise<void>
}

export const openTab = async (origin: string, headers: Headers): Promise<Tab> => {
  const query = `tab-${headersByQuery.size}`
  headersByQuery.set(query, headers)
  const layer = GatewayClient.layer({ url: `${origin}?${query}` })
  const runtime = ManagedRuntime.make(Layer.provideMerge(layer, Logger.layer([])))
  const client: FullClient = await runtime.runPromise(Client)
  return {
    client,
    call: (service, payload) => runtime.runPromise(client.call(service, payload as never) as never),
    run: runtime.runPromise,
    keep: (effect) => void runtime.runFork(Effect.scoped(Effect.andThen(effect, Effect.never))),
    close: runtime.dispose
  }
}
