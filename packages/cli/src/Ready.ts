/** `distri ready`: a readiness probe for process supervisors and Kubernetes. */
import { Address, Client, StatsService } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { unusable } from "./Program.ts"

const address = Argument.String("ADDRESS").pipe(
  Argument.optional,
  Argument.withDescription(
    "Where the node listens. Default: the node of this machine in DISTRI_NODES"
  )
)

const localNodeAddress = Effect.tryPromise({
  try: DistriNode.settings,
  catch: (error) => error as Error
}).pipe(Effect.flatMap(({ advertise }) => Effect.fromResult(Address.parse(advertise))))

export const ready = Command.make(
  "ready",
  { address },
  Effect.fnUntraced(function* ({ address }) {
    const target = yield* Option.match(address, {
      onSome: (text) => Effect.fromResult(Address.parse(text)),
      onNone: () => localNodeAddress
    })
    const { state } = yield* Effect.flatMap(Client, ({ call }) =>
      call(StatsService, undefined, { node: target, timeout: "4 seconds" })
    ).pipe(Effect.provide(Client.layer({ seeds: [target] })))
    if (state !== "ready") return yield* unusable(`the node at ${target} is ${state}`)
    process.stdout.write(`the node at ${target} is ready\n`)
  })
).pipe(
  Command.withDescription(
    "Checks whether one node is ready. Exit status 0: ready; 1: not ready, or no response"
  ),
  Command.provide(DistriNode.layer)
)
