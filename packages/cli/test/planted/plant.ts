/** Copies an example, with one of `bugs.ts` in it. */
import { cpSync, existsSync, symlinkSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { type Bug, modules } from "./bugs.ts"
import { patched } from "../../../harness/mutants/patch.ts"

const folderOf = ({ example }: Bug) => join(import.meta.dirname, "../../../../examples", example)

/** The text of each file that the bug changes. Throws if a patch no longer matches. */
export const textsOf = (bug: Bug) => patched(folderOf(bug), bug.patches)

/** Returns the module to check. Its only invariant is that of the bug. */
export const plant = async (bug: Bug, folder: string, hasBug: boolean) => {
  const source = folderOf(bug)
  cpSync(source, folder, { recursive: true, filter: (file) => basename(file) !== "node_modules" })
  symlinkSync(join(source, "node_modules"), join(folder, "node_modules"))
  if (hasBug) for (const [file, text] of textsOf(bug)) writeFileSync(join(folder, file), text)
  const imports = modules[bug.example].map(async (file) => {
    const names = Object.keys(await import(join(source, file))).filter((name) => name !== "app")
    return `import { ${names.join(", ")} } from "./${file}"`
  })
  const own = existsSync(join(source, "check.ts")) ? "check.ts" : "app.ts"
  const invariants = bug.invariant ? `{ planted: function* () {${bug.invariant}} }` : "undefined"
  const text = `
import { Client, db } from "distri"
import { Effect } from "effect"
${(await Promise.all(imports)).join("\n")}
import * as own from "./${own}"
export const app = own.app ?? (await import("./app.ts")).app
export const options = { ...own.options, invariants: ${invariants} }
`
  writeFileSync(join(folder, "planted.ts"), text)
  return join(folder, "planted.ts")
}
