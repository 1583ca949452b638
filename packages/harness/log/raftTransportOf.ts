/** Completes the `RaftTransport` of a test, whose addresses are the names of its nodes. */
import * as Effect from "effect/Effect"
import type { RaftTransport } from "@distri/log/protocol/RaftTransport"

type Service = RaftTransport["Service"]

export const raftTransportOf = (
  own: Pick<Service, "addresses" | "call" | "resetBackoff" | "send"> & Partial<Service>
): Service => ({
  callAddress: own.call,
  nodeAt: (address) => address,
  trySend: () => false,
  disconnect: () => Effect.void,
  ...own
})
