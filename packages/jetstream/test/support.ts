/** Logs to test. */
import { EngineNode, LogEngine } from "@distri/log/protocol/LogEngine"
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import { Address } from "@distri/rpc/transport/Address"
import type { Engine } from "@distri/simulation/contract/ReplicatedLogContract"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import { JetStreamLog, type JetStreamOptions } from "../src/index.ts"

export const openEngine = (options: JetStreamOptions, node = "a", cluster = "distri") =>
  Layer.build(
    Layer.provide(JetStreamLog.layer({ syncAlways: true, ...options }), SecureRandom.layerWebCrypto)
  ).pipe(
    // Without a `CloudNode`, the address is never dialled.
    Effect.provideService(EngineNode, {
      node,
      cluster: ClusterId.make(cluster),
      address: Address.make("127.0.0.1:0")
    }),
    Effect.map(Context.get(LogEngine))
  )

export const until = <E, R>(condition: Effect.Effect<boolean, E, R>) =>
  Effect.repeat(condition, { until: (holds) => holds, schedule: Schedule.spaced("10 millis") })

/** Two nodes on one stream. `restart` restarts the servers. */
export const contractEngine = (options: JetStreamOptions, restart = Effect.void): Engine => {
  const open = Effect.fnUntraced(function* (maxBytes: number | undefined) {
    const { log: leader } = yield* openEngine({ ...options, maxBytes }, "a")
    yield* until(leader.leads)
    return { leader, other: (yield* openEngine(options, "b")).log }
  }, Effect.orDie)
  return {
    open: (limits) => open(limits?.retainedMaxBytes),
    reopen: Effect.andThen(restart, open(undefined))
  }
}
