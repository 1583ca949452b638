/** `pnpm check rehearsal`: see `--help`. */
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { Console, Effect } from "effect"
import { makeBackup } from "./backup.ts"

const help = `pnpm check rehearsal

Runs "distri check" on a backup of a shop. Three bad deploys must be reported, and a good one must pass, each in five minutes.
  --documents N   default 100000, and one sleeping workflow for every 200
  --only RELEASE  required, activity, unique or good`

const text = { type: "string" } as const
const { values } = parseArgs({
  options: { documents: text, only: text, help: { type: "boolean" } }
})
const documents = Number(values.documents ?? 100_000)
const expected = Object.entries({
  required: "documents of orders do not match the schema at currency",
  activity: "the workflow Remind cannot go on in this release",
  unique: "the collection orders cannot be created as it is declared",
  good: "passed"
}).filter(([release]) => release === (values.only ?? release))
const isValid = Number.isInteger(documents) && documents >= 2 && expected.length > 0
const distri = join(import.meta.dirname, "../../../cli/src/bin.ts")

const check = Effect.fnUntraced(function* (folder: string) {
  const from = join(folder, "shop.backup")
  const moduleOf = (release: string) => {
    const file = join(folder, `app.${release}.ts`)
    writeFileSync(
      file,
      `import { shop } from "../shop.ts"\nexport const app = shop("${release}")\n`
    )
    return file
  }
  yield* makeBackup(from, documents, Math.ceil(documents / 200))
  for (const [release, word] of expected) {
    const flags = ["--from", from, "--previous", moduleOf("previous")]
    const startMs = process.uptime() * 1000
    const { status, stderr, stdout } = spawnSync(
      process.execPath,
      [distri, "check", moduleOf(release), ...flags],
      { encoding: "utf8" }
    )
    const seconds = Math.round(process.uptime() - startMs / 1000)
    const isRight = status === Number(release !== "good") && stdout.includes(word) && seconds < 300
    yield* Console.log(
      `${stdout}${stderr}${release}: ${isRight ? "as expected" : "WRONG"}, ${seconds} s\n`
    )
    if (!isRight) process.exitCode = 1
  }
})

if (values.help || !isValid) {
  process.stdout.write(`${help}\n`)
  process.exitCode = Number(!isValid)
} else {
  // Inside the package, so that the modules find Distri.
  const folder = mkdtempSync(join(import.meta.dirname, "run-"))
  await Effect.runPromise(check(folder)).finally(() => rmSync(folder, { recursive: true }))
}
