/** A node that has lost its vote and keeps serving. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { CloudNode } from "../../src/CloudNode.ts"
import { AddDocument, GetDocument } from "@distri/database/node/DatabaseServices"
import { simulated } from "../../../harness/simulated.ts"
import { address, Base, startClient, startNode } from "../../../harness/cloud.ts"

const ports = [7401, 7402, 7403] as const
const isReplica = ({ stats }: CloudNode["Service"]) =>
  Effect.map(stats, ({ role }) => role === "replica")
const othersThan = (port: number) => ports.filter((other) => other !== port)

simulated("[LM8] a node that gives up its vote and keeps serving still follows the log", () =>
  Effect.gen(function* () {
    const [, , third] = yield* Effect.forEach(ports, (port) => startNode(port, othersThan(port)), {
      concurrency: 3
    })
    const client = yield* startClient([7402, 7403])
    yield* client.documents.execute({ _tag: "CreateCollection", collection: "a" })
    yield* third!.leave
    yield* Effect.repeat(isReplica(third!), {
      until: (isOne) => isOne,
      schedule: Schedule.spaced("10 millis")
    })
    for (const [at, port] of [7402, 7403, 7402, 7403].entries()) {
      const here = { node: address(port), timeout: "4 seconds" } as const
      const document = { _id: String(at) }
      yield* client.call(AddDocument, { collection: "a", document }, here)
      const read = { collection: "a", id: String(at), consistency: "session" } as const
      const { found } = yield* client.call(GetDocument, read, here)
      assert.deepStrictEqual(found?.document, document)
    }
  }).pipe(Effect.scoped, Effect.provide(Base))
)
