/**
 * Runs the database tests of `packages/core/test/cloud` on JetStream, in real time. In each test, one server
 * is killed after the third command.
 */
import { describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { NodeOverrides } from "../../../core/test/cloud/cloud.ts"
import { runner } from "../../../core/test/simulated.ts"
import { JetStreamLog } from "../../src/index.ts"
import { awaitCommands, killServer, withCluster } from "./support.ts"

/** These tests assume that the data is lost with the nodes, or that a read leaves the version unchanged. */
const embeddedOnly = /has restarted empty|^without a leader|\[QA3\]|\[QA5\]/

/** The election after `KILL=leader` outlasts the timeouts of some tests. */
const victim = process.env["KILL"] === "leader" ? "leader" : "follower"

runner.register = (name, test) =>
  embeddedOnly.test(name)
    ? it.skip(name)
    : withCluster(name, function* (nats) {
        const engine = Layer.orDie(JetStreamLog.layer({ servers: nats.url }))
        const fault = Effect.andThen(awaitCommands(nats, 3), killServer(nats, victim))
        yield* Effect.raceFirst(
          Effect.andThen(fault, Effect.never),
          Effect.provideService(test(), NodeOverrides, { engine, log: undefined })
        )
      })

// The tests spend most of their time waiting.
describe.concurrent("on JetStream", async () => {
  for (const topic of ["Database", "Collections", "Queries", "Transactions", "Watch"])
    await import(`../../../core/test/cloud/Cloud${topic}.test.ts`)
})
