import type { Writer } from "./Stage.ts"

/**
 * State of a stage that lasts for one attempt of a mutation, and is made at its first use. It is not in a `WeakMap`,
 * whose short-lived keys slow the garbage collector.
 */
export const perAttempt =
  <A extends object>(make: (writer: Writer) => A) =>
  (writer: Writer): A => {
    const states = (writer.states ??= new Map())
    if (!states.has(make)) states.set(make, make(writer))
    return states.get(make) as A
  }
