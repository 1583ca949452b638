/**
 * Runs the tests with the tag `jetstream` on JetStream, in real time. Each test runs twice: after
 * its second command either a nats-server is killed, or the leading Distri node.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { NodeOverrides } from "../../../harness/cloud.ts"
import { rerun } from "../../../harness/rerun.ts"
import { JetStreamLog } from "../../src/index.ts"
import type { NatsCluster } from "../../../harness/nats/NatsCluster.ts"
import { killServer, watchCommands, withCluster } from "./support.ts"
import { makeVictim } from "./victim.ts"

/** The election after `KILL=leader` outlasts the timeouts of some tests. */
const serverRole = process.env["KILL"] === "leader" ? "leader" : "follower"

interface Fault {
  readonly engine: ReturnType<typeof engineOf>
  readonly kill: Effect.Effect<void>
}

const engineOf = ({ url }: NatsCluster) =>
  Layer.orDie(JetStreamLog.layer({ servers: url, syncAlways: true }))

rerun("jetstream", (name, test) => {
  const run = Effect.fnUntraced(function* (nats: NatsCluster, { engine, kill }: Fault) {
    const secondCommand = yield* watchCommands(nats, 2)
    const fault = yield* Effect.forkChild(Effect.andThen(secondCommand, kill))
    yield* Effect.provideService(test(), NodeOverrides, { engine, log: undefined })
    // Hangs if the test was too short for the fault.
    yield* Fiber.join(fault)
  })
  withCluster(`${name}; a nats-server is killed`, function* (nats) {
    yield* run(nats, { engine: engineOf(nats), kill: killServer(nats, serverRole) })
  })
  withCluster(`${name}; the leader is killed`, function* (nats) {
    yield* run(nats, yield* makeVictim(nats, engineOf(nats)))
  })
})
