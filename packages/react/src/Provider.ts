"use client"
/** Connects the hooks below it to a gateway. */
import { LightClient } from "@distri/core/client/LightClient"
import * as Options from "@distri/rpc/base/Options"
import * as GatewayTransport from "@distri/gateway/GatewayTransport"
import { constVoid } from "effect/Function"
import { createElement, type ReactNode, useEffect, useMemo, useReducer, useRef } from "react"
import { StoreContext } from "./context.ts"
import { Store } from "./Store.ts"

/** @category models */
export interface ProviderProps {
  /** The gateway's URL. Default: `location.origin`. */
  readonly url?: string | URL | undefined
  /**
   * The credential for the gateway's `authenticate`; none while nobody is logged in. A function gives the
   * current one, and is asked often. With another user, another string or another function, all results start anew.
   */
  readonly token?:
    | string
    | null
    | (() => string | null | undefined | PromiseLike<string | null | undefined>)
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
  const outbox = useMemo(() => new GatewayTransport.Outbox(), [url])
  // A function or a cookie can come to stand for another user, and only the gateway can tell.
  const [logins, onOtherUser] = useReducer((count) => count + 1, 0)
  const { session, store } = useMemo(() => {
    const session = new GatewayTransport.Session(token, { onOtherUser, outbox })
    const layer = () =>
      GatewayTransport.connect(LightClient.layer, { url: url ?? location.origin }, session)
    return { session, store: new Store(layer, session.pin) }
  }, [outbox, token, logins])
  useEffect(() => {
    session.isOver = store.isOver = false
    const release = store.hold(constVoid)
    return () => {
      session.isOver = true
      store.isOver = true
      release()
    }
  }, [store])
  // A change of login nearly always renders the provider.
  useEffect(() => session.doubt())
  useStableFunction(token)
  return createElement(StoreContext.Provider, { value: store }, props.children)
}

/** Warns of a token function that is a new one at many renders in a row, and not just for each user. */
const useStableFunction = (token: unknown) => {
  const seen = useRef({ token, changes: 0 })
  useEffect(() => {
    const isNew = typeof token === "function" && token !== seen.current.token
    seen.current = { token, changes: isNew ? seen.current.changes + 1 : 0 }
    if (seen.current.changes === 5)
      Options.warn(
        "the token of DistriProvider is a new function at each render, and each starts all results anew; unless the user has changed, keep it with useCallback(getToken, [userId])"
      )
  })
}
