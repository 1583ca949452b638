/** What a page needs of a browser: React's renderer on simulated timers, a `window` and a `WebSocket`. */
import { Sim } from "@distri/simulation"
import { Clock, Context, Effect, Layer } from "effect"
import { createRequire } from "node:module"
import type * as ReactDom from "react-dom"
import type * as ReactDomClient from "react-dom/client"
import { replace, replaceValue } from "../../../simulation/src/kernel/platform/replace.ts"
import { StoreContext } from "../../src/context.ts"

// The shared copy comes first. Node.js may give an empty module for one that was evicted, and is imported later.
await import("react-dom/client")

let renderer: (typeof ReactDom & typeof ReactDomClient) | undefined

const loadCopy = (): NonNullable<typeof renderer> => {
  const require = createRequire(import.meta.url)
  const evict = () =>
    Object.entries(require.cache).filter(
      ([path]) => /node_modules.(react-dom|scheduler)\b/.test(path) && delete require.cache[path]
    )
  const shared = evict()
  const copy = { ...require("react-dom"), ...require("react-dom/client") }
  evict()
  Object.assign(require.cache, Object.fromEntries(shared))
  return copy
}

/**
 * React keeps the timers that it finds when it is loaded, so this loads a copy in the simulator. It takes a run
 * of its own, because it draws random numbers.
 */
export const loadRenderer = Effect.suspend(() => {
  const client = () => Effect.sync(() => (renderer = loadCopy()))
  return renderer
    ? Effect.void
    : Sim.run({ seed: 0, nodes: 1, clients: 1, node: () => Layer.empty, client })
})

/** For components that render no element. */
export const createRoot = () =>
  renderer!.createRoot({
    nodeType: 1,
    tagName: "DIV",
    ownerDocument: null,
    addEventListener: () => {}
  } as never)

export const flushSync = (update = () => {}) => renderer!.flushSync(update)

/** React warns if another copy has rendered a context before. */
const forgetRenderer = () => Reflect.set(StoreContext, "_currentRenderer", null)

/** Sets the globals until the scope closes. */
export const installBrowser = (
  open: (url: string, protocols: Array<string>) => object,
  log: (line: string) => void
) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      forgetRenderer()
      Reflect.set(globalThis, "window", { HTMLIFrameElement: Function })
      const clock = Context.get(Context.empty(), Clock.Clock)
      return [
        // Pages use Effect's default clock. `sharedTimer.ts` keeps a timer for each clock, which ends with its run.
        replaceValue(Clock.Clock, "~effect/Context/defaultValue", () => Object.create(clock))(),
        replaceValue(
          globalThis,
          "WebSocket",
          (real) => new Proxy(real, { construct: (_, [url, protocols]) => open(url, protocols) })
        )(),
        replace(console, "log", (_, parts) => log(parts.slice(1).join(" ")))()
      ]
    }),
    (restorers) =>
      Effect.sync(() => {
        forgetRenderer()
        Reflect.deleteProperty(globalThis, "window")
        for (const restore of restorers) restore()
        // React's development build measures each render.
        performance.clearMeasures()
      })
  )
