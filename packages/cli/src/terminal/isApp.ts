import * as Predicate from "effect/Predicate"

/** Whether `App.make` made `value`. By its type id, so that a command starts without loading Effect's cluster. */
export const isApp = (value: unknown): boolean => Predicate.hasProperty(value, "~distri/App")
