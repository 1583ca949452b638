/** Gives a test its own copy of an example. Vite empties `page/dist` for each build, so tests must not share it. */
import * as fs from "node:fs"
import { basename, join } from "node:path"

const skipped = new Set(["node_modules", "dist", ".distri", "tsconfig.json"])

/** The copy has no build of its page, and links to the packages of the original. */
export const copyExample = (name: string, folder: string): void => {
  const original = join(import.meta.dirname, "../../examples", name)
  fs.cpSync(original, folder, { recursive: true, filter: (path) => !skipped.has(basename(path)) })
  const packages = join(original, "node_modules")
  fs.mkdirSync(join(folder, "node_modules"))
  for (const each of fs.readdirSync(packages).filter((entry) => !entry.startsWith(".")))
    fs.symlinkSync(join(packages, each), join(folder, "node_modules", each))
}
