"use client"
/** Connects the hooks below it to a gateway. */
import { LightClient } from "@distri/core/client/LightClient"
import * as Options from "@distri/core/Options"
import * as GatewayTransport from "@distri/gateway/GatewayTransport"
import { constVoid } from "effect/Function"
import { createElement, type ReactNode, useEffect, useMemo } from "react"
import { StoreContext } from "./internal/context.ts"
import { Store } from "./internal/Store.ts"

/** @category models */
export interface ProviderProps {
  /** The gateway's URL. Default: `location.origin`. */
  readonly url?: string | URL | undefined
  /**
   * The credential for the gateway's `authenticate`; none while nobody is logged in. A function is asked again
   * whenever a token is needed. Another string, or another function, is another login: all results start anew.
   */
  readonly token?:
    | string
    | null
    | (() => string | undefined | PromiseLike<string | undefined>)
    | undefined
  readonly children?: ReactNode
}

const checkProps = Options.checker<ProviderProps>(
  "DistriProvider",
  {
    url: true,
    token: (value) => ["string", "function"].includes(typeof value) || "a string or a function",
    children: true
  },
  { noun: "prop" }
)

declare const location: { readonly origin: string }

/** Connects when it is mounted, so on a server it does not. @category components */
export const DistriProvider = (props: ProviderProps): ReactNode => {
  checkProps(props)
  const url = props.url?.toString()
  const token = props.token || undefined
  const store = useMemo(
    () =>
      new Store(() =>
        GatewayTransport.connect(LightClient.layer, { url: url ?? location.origin, token })
      ),
    [url, token]
  )
  useEffect(() => store.hold(constVoid), [store])
  return createElement(StoreContext.Provider, { value: store }, props.children)
}
