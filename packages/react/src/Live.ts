"use client"
/** The hooks that follow the cloud. On a server they return their first state, and connect to nothing. */
import type { CallError } from "@distri/rpc/calls/CallError"
import { type More, paged, type WithPages } from "@distri/core/client/paged"
import type * as Query from "@distri/functions/Query"
import type * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { useCallback, useEffect, useMemo, useState, useSyncExternalStore } from "react"
import type { ConnectionState } from "./connection.ts"
import { useStore } from "./context.ts"
import { Churn } from "./pure/Churn.ts"
import { keyOf } from "./Store.ts"

/** After a failure the query is still followed, so a value may come again. @category models */
export type Live<A, E> =
  | {
      readonly status: "loading" | "skipped"
      readonly value?: undefined
      readonly error?: undefined
    }
  | { readonly status: "success"; readonly value: A; readonly error?: undefined }
  | { readonly status: "failure"; readonly value?: undefined; readonly error: E }

/** In place of a payload: follow nothing. @category constants */
export const skip: unique symbol = Symbol("skip")

const skipped = { status: "skipped" } as const

/**
 * The result of a query, with the updates of `useMutation`. Components with equal payloads share one
 * subscription, so the payload may be a new object at each render.
 *
 * @category hooks
 */
export const useLive = <Q extends Query.Any>(
  query: Q,
  ...[payload]: undefined extends Service.Payload<Q>
    ? [payload?: Service.Payload<Q> | typeof skip]
    : [payload: Service.Payload<Q> | typeof skip]
): Live<Service.Success<Q>, Service.Error<Q> | CallError> =>
  useAnswer("useLive", query, payload).answer as never

/**
 * A list with "load more", from a query that passes its `cursor` to `db.page`. `value` is one long page, without a gap
 * or a double, and so is what an optimistic update gets. Components with equal payloads share one list.
 *
 * @category hooks
 */
export const usePages = <Q extends Query.Any>(
  query: Q & WithPages<Q>,
  payload: Omit<Service.Payload<Q>, "cursor"> | typeof skip
): Live<Service.Success<Q>, Service.Error<Q> | CallError> & More => {
  const { answer, base } = useAnswer("usePages", query?.payloadSchema && paged<Q>(query), payload)
  // Not from `answer`: an optimistic update may leave them out.
  const { hasMore = false, loadingMore = false, loadMore = constVoid } = Object(base)
  return useMemo(
    () => ({ ...answer, hasMore, loadingMore, loadMore }) as never,
    [answer, hasMore, loadingMore, loadMore]
  )
}

const useAnswer = (hook: string, query: Query.Any, payload: unknown) => {
  const store = useStore(hook)
  if (query?.payloadSchema === undefined)
    throw new TypeError(
      `${hook} takes a query and its payload; to follow none: ${hook}(Feed, skip)`
    )
  const kind = "~follow" in query ? "list of " : ""
  const key = payload === skip ? undefined : kind + keyOf(query, payload)
  const [churn] = useState(() => new Churn())
  const subscribe = useCallback(
    (listener: () => void) =>
      key === undefined
        ? constVoid
        : store.follow(key, query, payload, () => (churn.answered(key), listener())),
    // The key stands for the query and the payload.
    [store, key]
  )
  const first = key === undefined ? skipped : churn.loading
  const read = () => (key !== undefined && store.read(key)) || first
  const answer = useSyncExternalStore(subscribe, read, () => first)
  useEffect(() => {
    if (!churn.rendered(key, answer.status === "loading")) return
    Effect.runFork(
      Effect.logWarning(
        `the payload of ${hook}(${query._tag}) changes at each render, so it stays loading; keep a time or a random value in useState, or round it`
      )
    )
  })
  return { answer, base: answer.status === "success" ? store.baseOf(key!) : undefined }
}

/**
 * - `connecting`: the page has no gateway, yet or any more.
 * - `stalled`: it has one, but the cloud has not answered for 3 s, so the results may be old.
 *
 * @category hooks
 */
export const useConnection = (): ConnectionState => {
  const store = useStore("useConnection")
  return useSyncExternalStore(
    store.watchConnection,
    () => store.connection,
    () => "connecting"
  )
}
