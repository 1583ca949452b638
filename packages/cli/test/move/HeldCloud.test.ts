/** What an operator sees while a move holds the writes. */
import { Client } from "@distri/core"
import { SetMove } from "@distri/core/unstable/cloud/MoveServices"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { healthChecks } from "../../../gateway/src/internal/routes/health.ts"
import { startNode } from "../inProcess.ts"

it.live("[PG103] the list of nodes and the health check name the move and the fix", () =>
  Effect.gen(function* () {
    const { client, hold, node } = yield* start
    assert.include(yield* node.text("nodes"), "Writes work")
    yield* hold
    const text = yield* node.text("nodes")
    assert.notInclude(text, "Writes work")
    assert.include(text, `Writes are held for a move to ${title}.`)
    assert.match(text, /DISTRI_ENGINE.*--cancel/)
    for (const context of [client, Context.merge(client, node.context)]) {
      const { writes } = yield* Effect.provide(healthChecks, context)
      assert.match(yield* Effect.flip(writes), /held for a move.*DISTRI_ENGINE.*--cancel/)
    }
  })
)

const title = "PostgreSQL at db:5432/shop?schema=shop"

const start = Effect.gen(function* () {
  const node = yield* startNode()
  const client = yield* Layer.build(
    Layer.provide(Client.layer({ seeds: [node.address] }), DistriNode.layer)
  )
  const move = { id: "id", destination: "1/shop/shop", title, isSealed: true }
  return { node, client, hold: Context.get(client, Client).call(SetMove, { key: "key", move }) }
})
