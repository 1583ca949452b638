/**
 * Runs the database tests of `packages/core/test/cloud` on JetStream, in real time. Each test runs twice: after
 * its second command either a nats-server is killed, or a Distri node.
 */
import { describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { NodeOverrides } from "../../../harness/cloud.ts"
import { runner } from "../../../harness/simulated.ts"
import { JetStreamLog } from "../../src/index.ts"
import type { NatsCluster } from "../../../harness/nats/NatsCluster.ts"
import { awaitCommands, killServer, withCluster } from "./support.ts"
import { makeVictim } from "./victim.ts"

/** These tests assume that the log is lost with the nodes, or needs a majority of them. */
const embeddedOnly = /has restarted empty|^without a leader/

/** The election after `KILL=leader` outlasts the timeouts of some tests. */
const serverRole = process.env["KILL"] === "leader" ? "leader" : "follower"

interface Fault {
  readonly engine: ReturnType<typeof engineOf>
  readonly kill: Effect.Effect<void>
}

const engineOf = ({ url }: NatsCluster) => Layer.orDie(JetStreamLog.layer({ servers: url }))

/** Transactions take turns in the leader's queue. These tests cannot wait 5 s for the next leader. */
const needsLeader = /\[WR9\]|64 buyers/

runner.isRealTime = true
runner.register = (name, test) => {
  if (embeddedOnly.test(name)) return
  const run = Effect.fnUntraced(function* (nats: NatsCluster, { engine, kill }: Fault) {
    const fault = yield* Effect.forkChild(Effect.andThen(awaitCommands(nats, 2), kill))
    yield* Effect.provideService(test(), NodeOverrides, { engine, log: undefined })
    // Fails the test if it was too short for the fault.
    yield* Effect.timeout(Fiber.join(fault), "10 seconds")
  })
  withCluster(`${name}; a nats-server is killed`, function* (nats) {
    yield* run(nats, { engine: engineOf(nats), kill: killServer(nats, serverRole) })
  })
  const nodeRole = needsLeader.test(name) ? "replica" : "leader"
  withCluster(`${name}; a node is killed (${nodeRole})`, function* (nats) {
    yield* run(nats, yield* makeVictim(nats, engineOf(nats), nodeRole))
  })
}

// The tests spend most of their time waiting.
describe.concurrent("on JetStream", async () => {
  for (const topic of ["Database", "Collections", "Queries", "Transactions", "Watch"])
    await import(`../../../core/test/cloud/Cloud${topic}.test.ts`)
})
