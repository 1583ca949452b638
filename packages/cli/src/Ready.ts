/** `distri ready`: a readiness probe for process supervisors and Kubernetes. */
import { Address, Client, Rollout, StatsService } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { AddressFlag } from "./terminal/Connection.ts"
import { booleanFlag, optionalArgument } from "./terminal/Flags.ts"
import { describe, report } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

const addressArgument = optionalArgument(
  "ADDRESS",
  "The node's address. Default: this machine's node in DISTRI_NODES"
)

const rolloutFlag = booleanFlag(
  "rollout",
  "Also checks that the node has caught up, and that it is safe to stop the next node"
)

const localNodeAddress = Effect.tryPromise({
  try: DistriNode.settings,
  catch: (error) => error as Error
}).pipe(Effect.flatMap(({ advertise }) => Effect.fromResult(Address.parse(advertise))))

const checkNode = Effect.fnUntraced(function* (address: Address.Address, isRollout: boolean) {
  const { call } = yield* Client
  const { state } = yield* call(StatsService, undefined, { node: address, timeout: "4 seconds" })
  if (state !== "ready") return yield* failCommand(`the node at ${address} is ${state}`)
  if (isRollout) yield* Rollout.check(address)
  const verdict = isRollout ? "has caught up, and the next node may stop" : "is ready"
  yield* report({ address, state }, `the node at ${address} ${verdict}`)
})

export const ready = Command.make(
  "ready",
  { address: addressArgument, rollout: rolloutFlag },
  Effect.fnUntraced(function* ({ address, rollout }) {
    // The argument takes precedence over the global flag `--address`.
    const addressText = address ?? (yield* AddressFlag)
    const target = yield* addressText === undefined
      ? localNodeAddress
      : Effect.fromResult(Address.parse(addressText))
    yield* Effect.provide(checkNode(target, rollout), Client.layer({ seeds: [target] }))
  })
).pipe(
  describe(
    "Checks whether one node is ready. Exit status 0: ready; 1: not ready, or no response",
    "distri ready",
    "distri ready 10.0.0.1:7400",
    "distri ready --rollout"
  ),
  Command.provide(DistriNode.layer)
)
