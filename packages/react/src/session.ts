/** Keeps a client open for as long as something runs on it. So making a session opens nothing. */
import { LightClient } from "@distri/core/client/LightClient"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import type * as Scope from "effect/Scope"

/** What the hooks need of a client. */
export type PageClient = Pick<
  LightClient["Service"],
  "call" | "stream" | "subscribe" | "synced" | "nodes"
>

/** Returns the function that interrupts the effect. */
export type Run = <A>(
  use: (client: PageClient) => Effect.Effect<A, unknown, Scope.Scope>,
  onExit?: (exit: Exit.Exit<A, unknown>) => void
) => () => void

export const makeRun = (layer: () => Layer.Layer<LightClient>): Run => {
  let runtime: ManagedRuntime.ManagedRuntime<LightClient, never> | undefined
  let running = 0
  return (use, onExit) => {
    const current = (runtime ??= ManagedRuntime.make(Layer.suspend(layer)))
    running += 1
    const fiber = current.runFork(Effect.scoped(LightClient.use(use)))
    fiber.addObserver((exit) => {
      onExit?.(exit)
      if (--running > 0) return
      runtime = undefined
      void current.dispose()
    })
    return () => fiber.interruptUnsafe()
  }
}

/**
 * Runs `start` while there is a listener, and returns the function that adds one. React removes listeners
 * just before it adds the next, so it stops a moment after the last.
 */
export const whileListened = (listeners: Set<() => void>, start: () => () => void) => {
  let stop: (() => void) | undefined
  const stopIfUnused = () => {
    if (listeners.size > 0) return
    stop?.()
    stop = undefined
  }
  return (listener: () => void) => {
    listeners.add(listener)
    stop ??= start()
    return () => {
      listeners.delete(listener)
      queueMicrotask(stopIfUnused)
    }
  }
}
