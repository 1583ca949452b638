/** A project that imports the built package, for benchmarks that type stripping would distort. */
import { execFileSync } from "node:child_process"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Programs from "./programs.ts"

/** Returns the project's folder. The build does nothing if `dist` is up to date. */
export const makeBuiltProject = (textByName: Readonly<Record<string, string>>): string => {
  const root = join(import.meta.dirname, "../..")
  execFileSync(process.execPath, ["scripts/makeDist.js"], { cwd: root, stdio: "inherit" })
  const folder = Programs.makeTempFolder("project", "disk")
  mkdirSync(join(folder, "node_modules"))
  symlinkSync(root, join(folder, "node_modules/distri"))
  symlinkSync(join(root, "node_modules/effect"), join(folder, "node_modules/effect"))
  for (const [name, text] of Object.entries(textByName)) writeFileSync(join(folder, name), text)
  return folder
}

/** The end of a script that tells its parent that it is ready, and answers each message with its resident bytes. */
export const reportMemory = `
    process.on("message", () => process.send(process.memoryUsage.rss()))
    process.on("disconnect", () => process.exit())
    process.send("ready")`
