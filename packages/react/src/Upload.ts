"use client"
/** The hook that sends files, and shows how far they are. */
import type { CallError } from "@distri/rpc/calls/CallError"
import type { BlobLike } from "@distri/rpc/service/files"
import type * as Service from "@distri/rpc/service/Service"
import * as Exit from "effect/Exit"
import { useMemo, useSyncExternalStore } from "react"
import { useStore } from "./context.ts"
import { errorOf, type Store } from "./Store.ts"

/** @category models */
export interface UploadState<S extends Service.Any> {
  /** Sends a `File`. Several may be under way. Nobody has to catch the rejection. */
  readonly upload: (
    payload: Omit<Service.Payload<S>, "file"> & { readonly file: BlobLike }
  ) => Promise<Service.Success<S>>
  /** From 0 to 1, of all files since none was under way. Undefined while none is. */
  readonly progress: number | undefined
  /** Ends the uploads under way. They reject with an `AbortError`, which is no `error`. */
  readonly cancel: () => void
  /** The last failure, until the next upload. */
  readonly error: Service.Error<S> | CallError | undefined
}

/** Calls an `Upload`. Like any call, it outlives its component. @category hooks */
export const useUpload = <S extends Service.Any>(service: S): UploadState<S> => {
  const store = useStore("useUpload")
  const { listen, read } = useMemo(() => makeUploads(store, service), [store, service])
  return useSyncExternalStore(listen, read, read) as UploadState<S>
}

const makeUploads = (store: Store, service: Service.Any) => {
  const listeners = new Set<() => void>()
  const running = new Set<{ stop?: () => void }>()
  let [sent, total] = [0, 0]
  /** In whole percents, so that a large file renders no more often than a small one. */
  const show = (error: unknown) => {
    const progress = running.size === 0 ? undefined : Math.floor((100 * sent) / (total || 1)) / 100
    if (progress === state.progress && error === state.error) return
    state = { ...state, progress, error }
    for (const listener of listeners) listener()
  }
  const upload = ({ file, ...fields }: { readonly file: BlobLike }) => {
    if (running.size === 0) [sent, total] = [0, 0]
    // The client reads a slice once it has room for it. It also reports what is no file.
    const slice = (start: number, end: number) => {
      sent += Math.min(end, file.size) - start
      show(state.error)
      return file.slice(start, end)
    }
    const { arrayBuffer, name, size = 0, type } = Object(file)
    const payload = { ...fields, file: { arrayBuffer, name, size, type, slice } }
    const call: { stop?: () => void } = {}
    running.add(call)
    total += size
    show(undefined)
    const result = new Promise((resolve, reject) => {
      call.stop = store.send(service, payload, undefined, (exit) => {
        running.delete(call)
        const error = Exit.hasInterrupts(exit) ? undefined : errorOf(exit)
        if (error !== undefined) store.onError?.(error)
        show(error ?? state.error)
        if (Exit.isSuccess(exit)) resolve(exit.value)
        else reject(error ?? new DOMException("the upload was cancelled", "AbortError"))
      })
    })
    result.catch(() => {})
    return result
  }
  const cancel = () => running.forEach(({ stop }) => stop?.())
  let state = {
    upload,
    cancel,
    progress: undefined as number | undefined,
    error: undefined as unknown
  }
  const listen = (listener: () => void) => (
    listeners.add(listener),
    () => listeners.delete(listener)
  )
  return { listen, read: () => state }
}
