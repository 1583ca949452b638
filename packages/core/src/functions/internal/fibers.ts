/**
 * What `ownRun.ts` needs to know of a fiber, and `Fiber` does not declare. Should Effect drop these members, fewer
 * slips are found, and no right program is refused.
 */
import type * as Fiber from "effect/Fiber"

type Any = Fiber.Fiber<unknown, unknown>

interface Internals {
  readonly children?: () => ReadonlySet<unknown>
  readonly _stack?: ReadonlyArray<Readonly<Record<string, unknown>>>
}

export const hasChildren = (fiber: Any): boolean =>
  ((fiber as Internals).children?.().size ?? 0) > 0

/** A recursion must not have a new site at each depth. */
const framesMax = 12

/** Tells most places apart at which `side` may be, by the kinds of its outermost frames. `main` has started it. */
export const siteOf = (side: Any, main: Any): string => {
  let site = side.context === main.context ? "" : "Context "
  // oxlint-disable-next-line eslint/no-underscore-dangle -- the name is that of Effect
  for (const frame of (side as Internals)._stack?.slice(0, framesMax) ?? [])
    site += `${String(frame["~effect/Effect/identifier"])} `
  return site
}

/** Whether a cache or a resolver may have started the fiber itself: each awaits its exit, or has a context for it. */
export const mayBeKept = (site: string): boolean => /^(Context|OnExit) /.test(site)
