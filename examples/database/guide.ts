/**
 * Runs the examples of the guides to the database, in order, on two nodes in this process.
 *
 *   node guide.ts
 *   node guide.ts --postgres URL    with the documents in a new schema of that server
 */
import { Client, type Database } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer } from "effect"
import { randomBytes } from "node:crypto"
import { parseArgs } from "node:util"
import * as FreePorts from "./FreePorts.ts"
import * as Changing from "./guide/Changing.ts"
import * as Growing from "./guide/Growing.ts"
import * as Nodes from "./guide/Nodes.ts"
import * as Once from "./guide/Once.ts"
import * as Punctuation from "./guide/Punctuation.ts"
import * as Querying from "./guide/Querying.ts"
import * as Reading from "./guide/Reading.ts"
import * as Watching from "./guide/Watching.ts"
import * as Writing from "./guide/Writing.ts"
import { auditTrail } from "./recipes/AuditTrail.ts"
import { cache } from "./recipes/Cache.ts"
import { leaderboard } from "./recipes/Leaderboard.ts"
import { ledger } from "./recipes/Ledger.ts"
import { lock } from "./recipes/Lock.ts"
import { queue } from "./recipes/Queue.ts"
import { shop } from "./recipes/Shop.ts"
import * as ShopNode from "./ShopNode.ts"

type Section = Effect.Effect<void, unknown, Client | Database>

const sections: ReadonlyArray<readonly [title: string, Section]> = [
  ["Create a collection", Writing.creating],
  ["Add", Writing.adding],
  ["Add many", Writing.addingMany],
  ["A unique index", Writing.unique],
  ["Get", Reading.getting],
  ["Filter", Reading.filtering],
  ["Sort", Reading.sorting],
  ["Project", Reading.projecting],
  ["Explain", Reading.explaining],
  ["Page", Reading.paging],
  ["Page numbers", Querying.skipping],
  ["Search text", Querying.searching],
  ["Apostrophes", Punctuation.searching],
  ["Aggregate", Querying.aggregating],
  ["Distinct values", Querying.distinct],
  ["Live query", Querying.live],
  ["Page through a snapshot", Reading.snapshot],
  ["Consistency", Reading.consistency],
  ["Batch", Writing.batch],
  ["Update", Changing.updating],
  ["Replace", Changing.replacing],
  ["Upsert", Changing.upserting],
  ["Guards", Changing.guarding],
  ["By filter", Changing.byFilter],
  ["Delete", Writing.deleting],
  ["Watch", Watching.watching],
  ["Expire", Watching.expiring],
  ["Resume", Watching.resuming],
  ["Keys", Once.keys],
  ["Ambiguous", Once.ambiguous],
  ["By bytes", Nodes.bytes],
  ["From a handler", Nodes.handler],
  ["Back up", Nodes.backup],
  ["Restore", Nodes.restore],
  ["Change a definition", Growing.growing],
  ["Drop", Writing.dropping],
  ["Shop", shop],
  ["Ledger", ledger],
  ["Queue", queue],
  ["Leaderboard", leaderboard],
  ["Lock", lock],
  ["Cache", cache],
  ["Audit trail", auditTrail]
]

const { postgres: url } = parseArgs({ options: { postgres: { type: "string" } } }).values
const schema = `guide_${randomBytes(4).toString("hex")}`
const engine = url
  ? (await import("distri/postgres")).PostgresEngine.layer({ url, schema })
  : undefined

const program = Effect.gen(function* () {
  const [first = "", second = ""] = yield* FreePorts.find(2)
  const Here = Client.layer({ seeds: [first, second] }).pipe(
    Layer.provide(DistriNode.layer),
    Layer.provideMerge(ShopNode.layer(first, [second], engine))
  )
  yield* Layer.build(ShopNode.layer(second, [first], engine)).pipe(Effect.forkScoped)
  yield* Effect.forEach(sections, ([title, section]) =>
    Effect.andThen(Console.log(`\n${title}`), section)
  ).pipe(Effect.provide(Here))
  yield* Console.log("\nAll checks passed.")
})

DistriNode.runMain(Effect.scoped(program))
