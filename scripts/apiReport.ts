/**
 * Writes docs/reference/api: every exported name of `distri`, with its declaration and its doc comment. So every
 * change to the public API shows in review. Needs the output of `tsc -b`.
 *
 *   pnpm fix                              writes the files
 *   node scripts/apiReport.ts --check     fails if one is out of date. Run by `pnpm test`
 */
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { answerHelp } from "./help.ts"

answerHelp()

const { reference } = await import("./api/pages.ts")
const folder = "docs/reference/api"

const generated = new Map<string, string>()
for (const [page, text] of reference) generated.set(`${folder}/${page}`, text)

for (const file of new Set([...generated.keys(), ...globSync(`${folder}/*`)])) {
  const text = generated.get(file)
  if (existsSync(file) && readFileSync(file, "utf8") === text) continue
  if (process.argv.includes("--check")) {
    console.error(`${file} is out of date; run "npx -y pnpm@12 fix", and read what has changed`)
    process.exitCode = 1
  } else if (text === undefined) rmSync(file)
  else writeFileSync(file, text)
}
