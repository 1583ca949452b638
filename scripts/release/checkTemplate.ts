/**
 * Creates a project with the packed `create-distri`, and runs its build. Then follows docs/operating/postgres.md
 * in it: first with the release of Effect that the template pins, and with `--all` then with the newest.
 *
 *   node scripts/release/checkTemplate.ts [--all]
 *
 * Without PostgreSQL it only installs, or fails if `CI` is set.
 */
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { reportSkipped } from "../../packages/harness/missingProgram.ts"
import * as Postgres from "../../packages/harness/postgres/Postgres.ts"
import { withRepeats } from "../../packages/harness/repeats.ts"
import { answerHelp } from "../help.ts"
import { checkBuild } from "./builtTemplate.ts"
import { createProject, effectIn, packed, project, shared } from "./projects.ts"
import { run, start, usersEnvironment as env } from "./shell.ts"

answerHelp()

/** The command of a page that installs exact versions. */
const commandOf = (page: string) =>
  /npm install --save-exact [^`\n]+/.exec(readFileSync(page, "utf8"))?.[0] ??
  assert.fail(`${page} has no "npm install --save-exact"`)
const installDriver = commandOf("docs/operating/postgres.md")
const moveToNewest = commandOf("docs/start/installing.md")
const terminal = { cwd: join(shared, "my-app"), env }

/** The program that the guide quotes, its client, and the copy back to a folder. */
const runCloud = async (url: string, copy: string) => {
  const node = start(`npx node hello/postgres.ts ${url} 127.0.0.1:0`, terminal)
  const [, address] = await node.printed(/ready on (\S+)\s/)
  assert.match(await run(`npx node hello/client.ts ${address}`, terminal), /HELLO/)
  await node.stop()
  await run(`npx distri engine copy --from "${url}?schema=shop" --to ${copy}`, terminal)
}

const followGuide = async () => {
  const effect = effectIn(terminal.cwd)
  await run(installDriver, terminal)
  assert.equal(effectIn(terminal.cwd), effect, "the guide has changed the release of Effect")
  if (Postgres.installed === undefined && !process.env["CI"])
    return reportSkipped(`the guide's program ${Postgres.notInstalled}`)
  await Postgres.start().pipe(
    Effect.flatMap(({ url }) =>
      Effect.promise(() => runCloud(url, `copy-${process.hrtime.bigint()}`))
    ),
    Effect.scoped,
    Effect.runPromise
  )
  console.log(`the PostgreSQL guide works with Effect ${effect}`)
}

await createProject(terminal.cwd, (flags) =>
  run(`npx -y file:${packed().creator} my-app${flags}`, { cwd: shared, env })
)
await checkBuild(terminal.cwd)
for (const file of ["postgres.ts", "services.ts", "client.ts"])
  cpSync(join("examples/hello", file), join(terminal.cwd, "hello", file))
await followGuide()

if (withRepeats) {
  await run("npm uninstall @effect/sql-pg", terminal)
  await run(moveToNewest, terminal)
  assert.equal(effectIn(terminal.cwd), effectIn(project("newest")))
  await followGuide()
  await run("npx tsc && npx vitest run", terminal)
}
