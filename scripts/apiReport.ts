/**
 * Writes docs/reference/api: every exported name of `distri`, with its declaration and its doc comment. Users
 * look names up there, and a change of the API shows in review. Needs the output of `tsc -b`.
 *
 *   pnpm fix                              writes the pages
 *   node scripts/apiReport.ts --check     fails if one is out of date. Run by `pnpm test`
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { answerHelp } from "./help.ts"

answerHelp()

const { reference } = await import("./api/pages.ts")
const folder = "docs/reference/api"

if (process.argv.includes("--check")) {
  const committed = new Map(
    readdirSync(folder).map((file) => [file, readFileSync(`${folder}/${file}`, "utf8")])
  )
  for (const file of new Set([...reference.keys(), ...committed.keys()]))
    if (reference.get(file) !== committed.get(file)) {
      console.error(
        `${folder}/${file} is out of date; run "npx -y pnpm@12 fix", and read what has changed`
      )
      process.exitCode = 1
    }
} else {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  for (const [file, text] of reference) writeFileSync(`${folder}/${file}`, text)
}
