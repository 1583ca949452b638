import { it } from "@effect/vitest"
import type { Transport } from "distri"
import { ReplicatedLogContract, TransportContract } from "distri/simulation"
import { Effect, Layer } from "effect"

declare const open: ReplicatedLogContract.Engine["open"]
declare const MyNetwork: Layer.Layer<Transport | TransportContract.RawNetwork>

// `open` starts an empty log.
for (const { name, run } of ReplicatedLogContract.tests({ open }))
  it.effect(name, () => Effect.scoped(run))

// `MyNetwork` provides `Transport`, and `TransportContract.RawNetwork` for sockets without framing.
for (const { name, run, limits } of TransportContract.tests)
  it.effect(name, () => Effect.provide(run, Layer.provide(MyNetwork, limits)))
