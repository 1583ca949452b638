/** `distri ready`: a readiness probe for process supervisors and Kubernetes. */
import { Address, Client, StatsService } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { AddressFlag } from "./Connection.ts"
import { optionalArgument } from "./Flags.ts"
import { describe, report } from "./Output.ts"
import { failCommand } from "./Program.ts"

const addressArgument = optionalArgument(
  "ADDRESS",
  "Where the node listens. Default: the node of this machine in DISTRI_NODES"
)

const localNodeAddress = Effect.tryPromise({
  try: DistriNode.settings,
  catch: (error) => error as Error
}).pipe(Effect.flatMap(({ advertise }) => Effect.fromResult(Address.parse(advertise))))

export const ready = Command.make(
  "ready",
  { address: addressArgument },
  Effect.fnUntraced(function* ({ address }) {
    // The argument takes precedence over the global flag `--address`.
    const addressText = address ?? (yield* AddressFlag)
    const target = yield* addressText === undefined
      ? localNodeAddress
      : Effect.fromResult(Address.parse(addressText))
    const { state } = yield* Effect.flatMap(Client, ({ call }) =>
      call(StatsService, undefined, { node: target, timeout: "4 seconds" })
    ).pipe(Effect.provide(Client.layer({ seeds: [target] })))
    if (state !== "ready") return yield* failCommand(`the node at ${target} is ${state}`)
    yield* report({ address: target, state }, `the node at ${target} is ready`)
  })
).pipe(
  describe(
    "Checks whether one node is ready. Exit status 0: ready; 1: not ready, or no response",
    "distri ready",
    "distri ready 10.0.0.1:7400"
  ),
  Command.provide(DistriNode.layer)
)
