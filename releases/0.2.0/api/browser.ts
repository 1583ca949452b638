/** As much of a browser as better-auth's client and the hooks need: cookies, and a renderer. */
import { createRequire } from "node:module"
import type { ReactNode } from "react"

export interface Browser {
  readonly fetch: typeof fetch
  /** What each of its requests has. */
  readonly headers: () => Record<string, string>
}

/** A browser with its own cookies, which shows a page of `origin`. */
export const makeBrowser = (origin: string): Browser => {
  const cookies = new Map<string, string>()
  const headers = () => ({ origin, cookie: [...cookies.values()].join("; ") })
  const send: typeof fetch = async (input, init) => {
    const request = new Request(input, { ...init, redirect: "manual" })
    for (const [name, value] of Object.entries(headers())) request.headers.set(name, value)
    const response = await fetch(request)
    for (const line of response.headers.getSetCookie()) {
      const [pair = ""] = line.split(";")
      const [name = "", value] = pair.split("=")
      if (value === "") cookies.delete(name)
      else cookies.set(name, pair)
    }
    return response
  }
  return { fetch: send, headers }
}

/** Renders a page. From now on, each WebSocket of this process has the cookies of `browser`. */
export const render = (browser: Browser, page: ReactNode): { readonly unmount: () => void } => {
  const { create } = createRequire(import.meta.url)("react-test-renderer")
  class WithCookies extends WebSocket {
    constructor(url: string | URL, protocols?: string | Array<string>) {
      // Node.js takes an object there.
      super(url, { protocols, headers: browser.headers() } as never)
    }
  }
  // Without a window, better-auth's client asks for no session.
  Object.assign(globalThis, { WebSocket: WithCookies, window: {} })
  return create(page)
}
