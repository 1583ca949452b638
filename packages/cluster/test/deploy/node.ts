/** One real process of `pnpm check deploy --real`. */
import { runNode } from "../supervisor.ts"
import * as Program from "./program.ts"

runNode((node, release: Program.Release) =>
  Program.layer(node, release, { sharding: { shardsPerGroup: 24 } })
)
