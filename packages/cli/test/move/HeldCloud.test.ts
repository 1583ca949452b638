/** What an operator sees while a move holds the writes. */
import { Client } from "@distri/core"
import { SetMove } from "@distri/features/admin/services/MoveServices"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { makeSampler } from "../../../dashboard/src/overview/sampler.ts"
import { healthChecks } from "../../../gateway/src/routes/health.ts"
import { startNode } from "../inProcess.ts"

it.live("[PG103] nodes, top, the dashboard and the health check name the move and the fix", () =>
  Effect.gen(function* () {
    const { client, hold, node } = yield* start
    assert.include(yield* node.text("nodes"), "Writes work")
    yield* hold
    const text = yield* node.text("nodes")
    assert.notInclude(text, "Writes work")
    assert.include(text, `Writes are held for a move to ${title}.`)
    assert.match(text, /DISTRI_ENGINE.*--cancel/)
    assert.match(yield* node.text("top --count 1"), /^Writes are held for a move/)
    const sampler = yield* makeSampler(Context.get(client, Client), 1000)
    assert.strictEqual((yield* sampler).verdict.summary, `Writes are held for a move to ${title}.`)
    for (const context of [client, Context.merge(client, node.context)]) {
      const { writes } = yield* Effect.provide(healthChecks, context)
      assert.match(yield* Effect.flip(writes), /held for a move.*DISTRI_ENGINE.*--cancel/)
    }
  })
)

it.live("[PG105] a cancellation without a valid URL keeps the hold, and says what to give", () =>
  Effect.gen(function* () {
    const { hold, node } = yield* start
    assert.include(yield* node.text("engine move --cancel"), "no move has begun")
    yield* hold
    const missing = yield* node.error("engine move --cancel")
    assert.include(missing, `writes are held for a move to ${title}.`)
    assert.include(
      missing,
      'distri engine move --cancel --to "postgres://USER@db:5432/shop?schema=shop"'
    )
    const misspelt = yield* node.error("engine move --cancel --to postgress://me:s3cret@db/shop")
    assert.include(misspelt, 'the scheme "postgress"')
    assert.notInclude(misspelt, "s3cret")
    assert.include(yield* node.text("engine move --cancel --force"), "the move is cancelled")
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
