/**
 * Recognizes the fibers of ordinary concurrency in a handler, so that they need no trial run (FN22).
 *
 * A *plain fork* returns its result only to its run: a fiber of `Effect.all`, `forEach`, `race`, `timeout`,
 * `forkChild` or a concurrent stream. A cache or a resolver starts its fiber differently: either the fiber begins with
 * the `onExit` that stores its result, or it has another context than its parent. Such a fiber is not plain, and
 * neither are its descendants.
 *
 * A fiber that the supervisor has not seen is not plain.
 */
import * as Context from "effect/Context"
import { constVoid } from "effect/Function"
import * as Fiber from "effect/Fiber"
import { combine, Supervisor } from "effect/Supervisor"
import {
  type AnyFiber,
  beforeFirstStep,
  childrenOf,
  isOnExit
} from "@distri/rpc/base/effectInternals"
import { DbRead } from "../DbRead.ts"

/** Maps each plain fork to the main fiber of its run. */
const mainFibers = new WeakMap<AnyFiber, AnyFiber>()

/** Whether `fiber` descends from the handler's fiber `main` through plain forks only. */
export const isPlainFork = (fiber: AnyFiber, main: AnyFiber): boolean =>
  mainFibers.get(fiber) === main

/**
 * Adds the supervisor that finds plain forks. It also calls the application's supervisor in `outer`, if there is one.
 * Call it when a layer is built, because Effect recomputes a fiber's settings for each context with a new supervisor.
 */
export const trackForks = <R>(
  context: Context.Context<R>,
  outer: Context.Context<never> = context
): Context.Context<R> => {
  const other = Context.get(outer, Supervisor)
  return Context.add(context, Supervisor, other === undefined ? tracker : combine(tracker, other))
}

const onStart = (fiber: AnyFiber, declaredParent: AnyFiber | undefined): void => {
  const main = Context.getOrUndefined(fiber.context, DbRead)?.meter?.fiber
  if (main === undefined) return
  // A race and `runFork` declare no parent.
  const parent = declaredParent ?? Fiber.getCurrent()
  if (parent?.context !== fiber.context || (parent !== main && !isPlainFork(parent, main))) return
  beforeFirstStep(fiber, (effect) => {
    if (!isOnExit(effect) || childrenOf(parent).has(fiber)) mainFibers.set(fiber, main)
  })
}

const tracker: Supervisor = { onStart, onEnd: constVoid, onBlock: constVoid, onUnblock: constVoid }
