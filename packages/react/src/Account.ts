"use client"
/**
 * Keeps the hooks below it with the session of better-auth (AC40).
 *
 * better-auth's client does not notice that a session has ended on another device. The cloud does, and refuses
 * the page's queries. A rule refuses in the same way, so a refusal only makes the client ask again (AC41).
 */
import * as Options from "@distri/rpc/base/Options"
import * as Predicate from "effect/Predicate"
import { createElement, type ReactNode, useEffect, useState } from "react"
import { useStore } from "./context.ts"
import { DistriProvider } from "./Provider.ts"

interface Session {
  readonly id: string
  readonly updatedAt: Date
  readonly expiresAt: Date
}

/** @category models */
export interface AccountProviderProps {
  /** The result of `createAuthClient` from `better-auth/react`. */
  readonly auth: {
    readonly useSession: () => {
      readonly data: { readonly session: Session } | null
      readonly error: object | null
      readonly isPending: boolean
      readonly refetch: (request: { query: { disableCookieCache: boolean } }) => unknown
    }
  }
  /** Shown while nobody is logged in. Default: the children, which then call without a user. */
  readonly login?: ReactNode
  /** The gateway's URL. Default: `location.origin`. */
  readonly url?: string | URL | undefined
  readonly children?: ReactNode
}

/** A new password replaces the session, and a request with the former cookie would delete the new one. */
const cookieGraceMs = 500
const retryMs = 3000
const renewalMsMax = 3_600_000

/**
 * A `DistriProvider` for `distri/better-auth`. Each session mounts the children anew, so none of their state reaches
 * the next user. It shows nothing until better-auth has answered once.
 *
 * @category components
 */
export const AccountProvider = (props: AccountProviderProps): ReactNode => {
  const { children, login = children, url } = props
  const { data, error, isPending, refetch: ask } = authOf(props).useSession()
  const refetch = () => ask({ query: { disableCookieCache: true } })
  if (data && !data.session)
    throw new TypeError("AccountProvider needs the session; let customSession return it too")
  // Without a session, each new request is pending too, and must not clear the login form.
  const [hasAnswered, setHasAnswered] = useState(false)
  if (!isPending && !hasAnswered) setHasAnswered(true)
  useDelayed(error, retryMs, refetch)
  useRenewal(data?.session, refetch)
  if (!hasAnswered) return null
  const watcher = createElement(Watcher, { refetch })
  const key = data?.session.id
  return createElement(DistriProvider, { key, url }, watcher, data ? children : login)
}

const Watcher = ({ refetch }: { readonly refetch: () => unknown }) => {
  const store = useStore("AccountProvider")
  const [first] = useState(store)
  const [isRefused, setRefused] = useState(false)
  useEffect(() => {
    store.onError = (error) => Predicate.isTagged(error, "NotAuthorized") && setRefused(true)
    // The gateway has found another user behind the cookie.
    if (store !== first) refetch()
  }, [store])
  useDelayed(isRefused, cookieGraceMs, () => {
    setRefused(false)
    refetch()
  })
  return null
}

/** Calls go over a WebSocket, which cannot renew a cookie. better-auth asks only when a page gets the focus. */
const useRenewal = (session: Session | undefined, refetch: () => unknown) => {
  const everyMs = session && Math.min((+session.expiresAt - +session.updatedAt) / 4, renewalMsMax)
  useEffect(() => {
    if (!everyMs) return undefined
    const timer = setInterval(() => Object(globalThis).document?.hidden || refetch(), everyMs)
    return () => clearInterval(timer)
  }, [everyMs])
}

const useDelayed = (cause: object | boolean | null, delayMs: number, run: () => unknown) =>
  useEffect(() => {
    const timer = cause ? setTimeout(run, delayMs) : undefined
    return () => clearTimeout(timer)
  }, [cause])

const checkProps = Options.checker<AccountProviderProps>(
  "AccountProvider",
  { auth: true, login: true, url: true, children: true },
  {
    noun: "prop",
    synonyms: { authClient: "auth", client: "auth", fallback: "login" }
  }
)

const authOf = (props: AccountProviderProps) => {
  checkProps(props)
  if (typeof props.auth?.useSession === "function") return props.auth
  throw new TypeError('AccountProvider needs auth={createAuthClient()}, from "better-auth/react"')
}
