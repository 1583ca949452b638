/** Gives each call of a mutation that has no idempotency key the key of a free channel (`request/ChannelKey.ts`). */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Predicate from "effect/Predicate"
import * as Service from "../service/Service.ts"
import * as ChannelKey from "../request/ChannelKey.ts"
import type { RunCall } from "./call.ts"

/** `prefix` is unique to the client. */
export const withChannels = (runCall: RunCall, prefix: string): RunCall => {
  /** Each with the number of its next call. The last one goes first, so that few channels are in use. */
  const free: Array<ChannelKey.ChannelKey> = []
  let channels = 0
  return (context, spec, options, decode) => {
    const isMutation = spec.service && Service.optionsOf(spec.service).kind === "mutation"
    if (isMutation !== true || options?.idempotencyKey !== undefined)
      return runCall(context, spec, options, decode)
    return Effect.suspend(() => {
      const key = free.pop() ?? { channel: `${prefix}-${++channels}`, seq: 1 }
      const idempotencyKey = ChannelKey.format(key)
      return Effect.onExit(
        runCall(context, spec, { ...options, idempotencyKey }, decode),
        (exit) => {
          if (!retires(exit)) free.push({ channel: key.channel, seq: key.seq + 1 })
          return Effect.void
        }
      )
    })
  }
}

/**
 * A channel is not used again if the error gives its key to the caller, who may then ask for the outcome (FN5), or
 * if the node may have refused the key.
 */
const retires = (exit: Exit.Exit<unknown, unknown>): boolean => {
  if (Exit.isSuccess(exit)) return false
  const error = Cause.squash(exit.cause)
  return (
    Predicate.hasProperty(error, "idempotencyKey") || Predicate.isTagged(error, "InvalidPayload")
  )
}
