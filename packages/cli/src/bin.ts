#!/usr/bin/env node
/** The entry point of the `distri` command. It loads the rest only on a Node.js that can run it. */
import { release } from "@distri/rpc/wire/release"
import module from "node:module"
import { tooOld } from "./nodeVersion.ts"

/** These load the project's modules or its optional packages, so they need the project's copy of Effect. */
const inProject = new Set(["build", "check", "compat", "dashboard", "dev", "engine"])

const args = process.argv.slice(2)
const complaint = tooOld(process.versions.node)
if (complaint !== undefined) {
  process.stderr.write(`error: ${complaint}\n`)
  process.exitCode = 1
} else if (["--version", "-v"].includes(args.join(" ")))
  process.stdout.write(`distri v${release}\n`)
else {
  // Only for the command that is started many times a day, since the cache is a folder in the system's `tmp`.
  if (args[0] === "dev") module.enableCompileCache()
  const { main } = await (args.some((each) => inProject.has(each))
    ? import("./Distri.ts")
    : import("./bundled.ts"))
  await main(args)
}
