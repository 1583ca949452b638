import { type Context, createContext, useContext } from "react"
import type { Store } from "./Store.ts"

export const StoreContext: Context<Store | undefined> = createContext<Store | undefined>(undefined)

export const useStore = (hook: string): Store => {
  const store = useContext(StoreContext)
  if (store === undefined) throw new Error(`${hook} needs a <DistriProvider> around its component`)
  return store
}
