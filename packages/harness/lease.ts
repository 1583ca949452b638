import * as Context from "effect/Context"

/** Replaces the default lease of the fixtures' runners. In real time, a lease must not end unless the test ends it. */
export const LeaseMs = Context.Reference<number | undefined>("test/LeaseMs", {
  defaultValue: () => undefined
})
