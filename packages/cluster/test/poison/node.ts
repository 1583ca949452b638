/** One real process of `pnpm check poison`. */
import { runNode } from "../supervisor.ts"
import * as Program from "./program.ts"

runNode(Program.layer)
