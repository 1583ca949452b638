/** Recognizes Distri's call errors by class, because a service's own errors may have the same tags. */
import { CloudUnreachable, StreamBroken, UnknownOutcome } from "@distri/rpc/calls/CallError"
import { RpcError } from "@distri/rpc/request/RpcError"

const classes = [...RpcError.members, CloudUnreachable, StreamBroken, UnknownOutcome]

export const isCallError = (error: unknown): error is InstanceType<(typeof classes)[number]> =>
  classes.some((Class) => error instanceof Class)

const transientTags = ["CloudUnreachable", "Draining", "NotReady", "Overloaded", "UnknownOutcome"]

/** Whether a page sends a mutation again after this error. */
export const isTransient = (error: unknown): boolean =>
  isCallError(error) && transientTags.includes(error._tag)
