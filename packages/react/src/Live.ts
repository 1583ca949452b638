"use client"
/** The hooks that follow the cloud. On a server they return their first state, and connect to nothing. */
import type { CallError } from "@distri/core/client/CallError"
import type * as Query from "@distri/core/functions/Query"
import type * as Service from "@distri/core/rpc/Service"
import { constVoid } from "effect/Function"
import { useCallback, useSyncExternalStore } from "react"
import type { ConnectionState } from "./internal/connection.ts"
import { useStore } from "./internal/context.ts"
import { keyOf } from "./internal/Store.ts"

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

const loading = { status: "loading" } as const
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
): Live<Service.Success<Q>, Service.Error<Q> | CallError> => {
  const store = useStore("useLive")
  if (query?.payloadSchema === undefined)
    throw new TypeError(
      "useLive takes a query and its payload; to follow none: useLive(Feed, skip)"
    )
  const key = payload === skip ? undefined : keyOf(query, payload)
  const subscribe = useCallback(
    (listener: () => void) =>
      key === undefined ? constVoid : store.follow(key, query, payload, listener),
    // The key stands for the query and the payload.
    [store, key]
  )
  const first = key === undefined ? skipped : loading
  const read = () => (key !== undefined && store.read(key)) || first
  return useSyncExternalStore(subscribe, read, () => first) as never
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
