#!/usr/bin/env node
/** The entry point of the `distri` command. It loads the rest only on a Node.js that can run it. */
import { tooOld } from "./nodeVersion.ts"

const complaint = tooOld(process.versions.node)
if (complaint === undefined) {
  const [{ distri }, { run }] = await Promise.all([import("./Distri.ts"), import("./Program.ts")])
  run(distri)
} else {
  process.stderr.write(`error: ${complaint}\n`)
  process.exitCode = 1
}
