/** How a cloud comes to a language, and how its nodes report theirs. */
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import { meetingMs } from "@distri/features/node/runningNodes"
import * as Backup from "@distri/features/backup/Backup"
import { OtherNodes } from "@distri/database/node/replica/otherNodes"
import { languageOfService } from "@distri/database/protocol/numberedServices"
import { LogMember } from "@distri/log/protocol/LogMember"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import * as OtherNodesLayer from "../../src/cloud/otherNodes.ts"
import { TakeBackup } from "../../src/index.ts"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { nodeId, reportOf } from "./support.ts"

simulated("[WR14] the first write enables the floor, also while a voter is down", () =>
  Effect.gen(function* () {
    const ports = [7401, 7402, 7403]
    const nodes = yield* (yield* makeNetwork).startAll(ports)
    yield* nodes[2]!.crash
    const client = yield* startClient(ports.slice(0, 2))
    yield* client.documents.execute({ _tag: "CreateCollection", collection: "c" })
    const { state } = yield* Backup.read(client.stream(TakeBackup, {}))
    assert.equal(state.language, Language.floor)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[WR14] a node cannot be pinned to a language below the floor", () =>
  Effect.gen(function* () {
    const starting = Effect.suspend(() => startNode(7401, [], { language: 3 }))
    assert.match(
      String(yield* Effect.flip(Effect.sandbox(starting))),
      /cannot be pinned to 3; remove the option/
    )
    yield* startNode(7401, [], { language: Language.floor })
  }).pipe(Effect.scoped, Effect.provide(Base))
)

const viewOf = (node: string, language: number, status = "up") =>
  [
    nodeId(node),
    { status, info: { ...reportOf(node), services: [{ name: `distri/Execute/${language}` }] } }
  ] as const

/** The node `self`, which supports language 6. */
const startAsking = Effect.fnUntraced(function* (
  views: ReadonlyArray<ReturnType<typeof viewOf>>,
  status: object,
  hasEngine = false
) {
  const nodes = yield* SubscriptionRef.make(new Map(views))
  const { outdatedFor } = yield* Effect.provide(
    OtherNodes,
    Layer.provide(OtherNodesLayer.layer(nodeId("self"), 6, hasEngine), [
      Layer.succeed(NodeTable, { nodes } as never),
      Layer.succeed(ConnectionPool, {} as never),
      Layer.succeed(LogMember, {
        status: Effect.succeed({ voters: [], learners: [], ...status })
      } as never)
    ])
  )
  return { nodes, outdatedFor }
})

simulated("[WR10] each member and each running node must support a later language", () =>
  Effect.gen(function* () {
    const views = [viewOf("new", 6), viewOf("old", 5), viewOf("gone", 5, "down")]
    const { outdatedFor } = yield* startAsking(views, {
      voters: ["self", "new", "silent"].map(nodeId)
    })
    assert.deepEqual(yield* outdatedFor(6), [
      "node-silent has not reported its release (is it running?)",
      "node-old runs an earlier release or has `language: 5`"
    ])
    assert.match((yield* outdatedFor(7))[0]!, /^node-self runs an earlier release/)
  })
)

simulated("[WR10] on an engine, a node that starts without a leader waits to meet the others", () =>
  Effect.gen(function* () {
    const { nodes, outdatedFor } = yield* startAsking([], { term: 2 }, true)
    const startMs = yield* Clock.currentTimeMillis
    yield* Effect.forkChild(
      Effect.delay(SubscriptionRef.set(nodes, new Map([viewOf("old", 5)])), "2 seconds")
    )
    assert.lengthOf(yield* outdatedFor(6), 1)
    assert.isBelow((yield* Clock.currentTimeMillis) - startMs, meetingMs)
  })
)

it("[WR10] a command that understates its language does not decode", () => {
  const operation = { _tag: "AlterCollection", collection: "c", background: true } as const
  const data = CommandCodec.encode({ language: 2, sender: { _tag: "System" }, operation })
  const issue = "language 2 has no background"
  assert.deepStrictEqual(CommandCodec.decode(data), { _tag: "Unsupported", issue })
})

it.each([
  ["resize/3", 0],
  ["distri/Execute/5", 5],
  ["distri/Execute/12", 12]
])("[WR10] a node that offers %s reports language %i", (service, language) => {
  assert.strictEqual(languageOfService(service), language)
})
