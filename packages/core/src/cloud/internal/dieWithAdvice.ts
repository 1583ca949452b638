/** Stops a node with a message that tells the operator what to do. A stack trace would only hide that message. */
import * as Effect from "effect/Effect"

export const dieWithAdvice = (message: string): Effect.Effect<never> =>
  // Without the prefix, Effect prints the further lines of a message twice.
  Effect.die(Object.assign(new Error(message), { stack: `Error: ${message}` }))
