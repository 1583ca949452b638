/** Stops a node with a message that tells the operator what to do. A stack trace would only hide that message. */
import * as Effect from "effect/Effect"

export const dieWithAdvice = (message: string): Effect.Effect<never> =>
  Effect.die(adviceError(message))

export const adviceError = (message: string): Error =>
  // Without the prefix, Effect prints the further lines of a message twice.
  Object.assign(new Error(message), { stack: `Error: ${message}` })
