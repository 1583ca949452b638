import * as Context from "effect/Context"
import type { DenyList } from "./DenyList.ts"

export const denyListKey = "@distri/core/rpc/RefusedNames"

/** `CurrentDenyList` without its default. Only a node has a list, so a browser need not download that class. */
export const ProvidedDenyList = Context.Reference<DenyList | undefined>(denyListKey, {
  defaultValue: () => undefined
})

/** The default of `CurrentDenyList`, once something has read it. */
export const byDefault: { list?: DenyList } = {}
