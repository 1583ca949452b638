"use client"
/** The hook that calls the cloud, and shows a write before the cloud has it. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { useCallback, useInsertionEffect, useRef, useState } from "react"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type * as Query from "@distri/functions/Query"
import * as Options from "@distri/rpc/base/Options"
import type * as Service from "@distri/rpc/service/Service"
import { useStore } from "./context.ts"
import type { Update } from "./pure/Overlay.ts"
import { errorOf, type Store } from "./Store.ts"

/** @category models */
export interface MutationOptions<Payload> {
  /**
   * Says what the write will do to live results. It runs once for each call, and passes `update` a function
   * for each query. That function gets every followed result of the query, with its payload, and returns a
   * changed copy or the same result. It may run many times.
   */
  readonly optimistic?:
    | ((
        payload: Payload,
        update: <Q extends Query.Any>(
          query: Q,
          apply: (value: Service.Success<Q>, payload: Service.Payload<Q>) => Service.Success<Q>
        ) => void
      ) => void)
    | undefined
}

/** @category models */
export interface MutationState<S extends Service.Any> {
  /** Calls the service. Nobody has to catch its rejection, which is also in `error`. */
  readonly mutate: (
    payload: Service.CallerPayload<S>,
    options?: Pick<CallOptions, "timeout" | "idempotencyKey">
  ) => Promise<Service.Success<S>>
  /** Whether a call of this hook has no answer yet. */
  readonly pending: boolean
  /** The last failure, until the next call. */
  readonly error: Service.Error<S> | CallError | undefined
}

const checkOptions = Options.checker<MutationOptions<unknown>>(
  "useMutation",
  { optimistic: Options.callback },
  {
    synonyms: {
      optimisticUpdate: "optimistic",
      onMutate: "optimistic",
      onSuccess: "await mutate(payload)",
      onError: "catch the rejection of mutate(payload), or read error"
    }
  }
)

/** Calls a mutation, or any other service that returns one result. @category hooks */
export const useMutation = <S extends Service.Any>(
  service: S,
  options?: MutationOptions<Service.CallerPayload<S>>
): MutationState<S> => {
  const store = useStore("useMutation")
  checkOptions(options)
  const latest = useRef(options)
  useInsertionEffect(() => void (latest.current = options))
  const [state, setState] = useState(() => idle(store))
  // The calls of a former login do not count.
  if (state.store !== store) setState(idle(store))

  const mutate = useCallback<MutationState<S>["mutate"]>(
    (payload, callOptions) => {
      const count = (change: number, failure?: { readonly error: unknown }) =>
        setState((now) =>
          now.store === store ? { ...now, calls: now.calls + change, ...failure } : now
        )
      count(+1, { error: undefined })
      const result = new Promise<Service.Success<S>>((resolve, reject) => {
        const updates = updatesOf(latest.current, payload)
        store.call(service, payload, updates, callOptions, (exit) =>
          Exit.isSuccess(exit) ? resolve(exit.value) : reject(errorOf(exit))
        )
      })
      result.then(
        () => count(-1),
        (error) => {
          store.onError?.(error)
          count(-1, { error })
        }
      )
      return result
    },
    [store, service]
  )
  return { mutate, pending: state.calls > 0, error: state.error as never }
}

const idle = (store: Store) => ({ store, calls: 0, error: undefined as unknown })

const updatesOf = <Payload>(options: MutationOptions<Payload> | undefined, payload: Payload) => {
  const updates: Array<Update> = []
  const returned: unknown = options?.optimistic?.(payload, ({ _tag: query }, apply) => {
    if (query === undefined || typeof apply !== "function")
      throw new TypeError("update takes a query and a function: update(Feed, (feed) => changed)")
    updates.push({ query, apply: guarded(query, apply as Update["apply"]) })
  })
  if (returned instanceof Promise)
    throw new TypeError("optimistic cannot be async; await what it needs before you call mutate")
  return updates
}

/** An update that throws is left out, and logged once. The write goes on. */
const guarded = (query: string, apply: Update["apply"]): Update["apply"] => {
  let isReported = false
  return (value, payload) => {
    try {
      return apply(value, payload)
    } catch (cause) {
      if (!isReported)
        Effect.runFork(
          Effect.logError(`an optimistic update of ${query} threw, and is left out`, cause)
        )
      isReported = true
      return value
    }
  }
}
