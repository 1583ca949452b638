/** A node that damages its own replica when it is told to, with the settings of its environment. */
import { CloudNode, Database } from "@distri/core"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { damages, Tasks } from "../../../harness/damage.ts"
import * as DistriNode from "../../src/DistriNode.ts"
import { Damage } from "./api.ts"

const damage = Damage.toLayer((kind) =>
  Effect.map(Database, ({ host }) => damages[kind](host!.current()))
)

// The test's process has ended.
process.on("disconnect", () => process.exit(1))

CloudNode.layer(RpcGroup.make(Damage), {
  ...(await DistriNode.settings()),
  collections: [Tasks]
}).pipe(
  Layer.tap(() => Effect.sync(() => process.send?.("ready"))),
  Layer.provide([damage, DistriNode.layer]),
  Layer.launch,
  DistriNode.runMain
)
