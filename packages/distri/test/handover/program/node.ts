/** One node of the check, of either release. It tells its parent what the node of `pnpm check upgrade` does. */
import { ClusterDistri } from "@distri/cluster"
import { CloudNode, Database } from "@distri/core"
import { DistriNode } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { Effect, Layer, Schedule } from "effect"
import { flushCompileCache } from "node:module"
import { parseArgs } from "node:util"
import * as Flows from "./flows.ts"
import { Ledger, Services } from "./services.ts"

// Shortens the start of the next node. Node.js would write its cache only on a normal exit.
flushCompileCache()

const text = { type: "string" } as const
const { data, language, listen, postgres, seed } = parseArgs({
  options: {
    listen: { ...text, default: "127.0.0.1:0" },
    seed: { ...text, multiple: true, default: [] },
    data: text,
    postgres: text,
    language: text,
    uses: text
  }
}).values

const cloudNode = CloudNode.layer(Services, {
  listen,
  collections: [Ledger],
  ...(postgres === undefined
    ? { seeds: seed, data }
    : { engine: PostgresEngine.layer({ url: postgres }) }),
  ...(language !== undefined && { language: Number(language) })
})

const Node = Flows.layer.pipe(
  Layer.provide(ClusterDistri.layer()),
  Layer.provideMerge(cloudNode),
  Layer.provide(Flows.handlers),
  Layer.provide(DistriNode.layer)
)

const starterGone = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

Effect.gen(function* () {
  const { halted, stats } = yield* CloudNode
  const { host } = yield* Database
  const tell = Effect.map(stats, (stats) =>
    process.send?.({ _tag: "Stats", stats, language: host!.current().language })
  )
  yield* Effect.forkChild(Effect.repeat(tell, Schedule.spaced("200 millis")))
  yield* Effect.raceFirst(halted, starterGone)
}).pipe(Effect.provide(Node), DistriNode.runMain)
