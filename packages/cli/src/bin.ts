#!/usr/bin/env node
/** The entry point of the `distri` command. It loads the rest only on a Node.js that can run it. */
import module from "node:module"
import { tooOld } from "./nodeVersion.ts"

const complaint = tooOld(process.versions.node)
if (complaint === undefined) {
  // Only for the command that is started many times a day, since the cache is a folder in the system's `tmp`.
  if (process.argv[2] === "dev") module.enableCompileCache()
  const [{ distri }, { run }] = await Promise.all([
    import("./Distri.ts"),
    import("./terminal/Program.ts")
  ])
  run(distri)
} else {
  process.stderr.write(`error: ${complaint}\n`)
  process.exitCode = 1
}
