/** Recognizes Distri's call errors by class, because a service's own errors may have the same tags. */
import { CloudUnreachable, StreamBroken, UnknownOutcome } from "@distri/core/client/CallError"
import { RpcError } from "@distri/core/rpc/RpcError"

const classes = [...RpcError.members, CloudUnreachable, StreamBroken, UnknownOutcome]

export const isCallError = (error: unknown): error is InstanceType<(typeof classes)[number]> =>
  classes.some((Class) => error instanceof Class)
