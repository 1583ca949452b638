/** Makes a browser ask before it closes the tab, while a write that would be lost is pending (UI23). */

interface Unloading {
  preventDefault(): void
}
type Listen = (type: "beforeunload", listener: (event: Unloading) => void) => void

/** Returns the function that ends it. Does nothing on Node.js. @internal */
export const askBeforeUnload = (): (() => void) => {
  const page = globalThis as { addEventListener?: Listen; removeEventListener?: Listen }
  // Each write has its own listener, so that the first to end leaves those of the others.
  // oxlint-disable-next-line unicorn/consistent-function-scoping -- see above
  const ask = (event: Unloading) => event.preventDefault()
  page.addEventListener?.("beforeunload", ask)
  return () => page.removeEventListener?.("beforeunload", ask)
}
