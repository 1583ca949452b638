/** Adds a threaded service to a copy of a new project, runs the commands of its Dockerfile, and uses its page. */
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Chromium from "../../packages/harness/chromium.ts"
import * as FreePorts from "../../packages/harness/FreePorts.ts"
import { reportSkipped } from "../../packages/harness/missingProgram.ts"
import * as Postgres from "../../packages/harness/postgres/Postgres.ts"
import { run, start, type Terminal, usersEnvironment } from "./shell.ts"

const service = `
import { Service } from "distri"
export class Where extends Service.make("Where", { success: Schema.String, http: "GET /where" }) {}`

const handler = `
import { Threads } from "distri/node"
import { Effect } from "effect"
import { Where } from "./api.ts"
const handler = Where.toLayer(() => Effect.succeed(import.meta.resolve("effect")))
export const where = Threads.layer(import.meta.url, [Where], handler)`

export const checkBuild = async (project: string) => {
  const cwd = `${project}-image`
  execFileSync("cp", ["-a", project, cwd])
  appendFileSync(join(cwd, "api.ts"), service)
  writeFileSync(join(cwd, "where.ts"), handler)
  appendFileSync(join(cwd, "handlers.ts"), 'export { where } from "./where.ts"\n')

  const dockerfile = readFileSync(join(cwd, "Dockerfile"), "utf8")
  const find = (pattern: RegExp) => pattern.exec(dockerfile)?.[1] ?? assert.fail(`no ${pattern}`)
  const env = { ...usersEnvironment, NODE_COMPILE_CACHE: join(cwd, "cache") }
  await run(find(/^RUN (npm run build.*)/m), { cwd, env })
  const image = { cwd, env: { ...env, NODE_ENV: "production", PATH: process.env["PATH"] } }
  await run(find(/runuser -u \$user -- (.*);/), image)

  const command = JSON.parse(find(/^CMD (.*)/m)).join(" ")
  await Effect.runPromise(visit(command, image, { DISTRI_DATA: join(cwd, "data") }))
  if (Postgres.installed !== undefined)
    await Postgres.start().pipe(
      Effect.flatMap(({ url }) => visit(command, image, { DISTRI_ENGINE: url })),
      Effect.scoped,
      Effect.runPromise
    )
  rmSync(cwd, { recursive: true })
}

const read = async (url: string) => (await fetch(url)).text()

const visit = Effect.fnUntraced(function* (
  command: string,
  { cwd, env }: Terminal,
  engine: object
) {
  const [DISTRI_NODES, DISTRI_HTTP, DISTRI_DASHBOARD] = yield* FreePorts.find(3)
  const variables = {
    DISTRI_NODES,
    DISTRI_HTTP,
    DISTRI_DASHBOARD,
    DISTRI_STORAGE: mkdtempSync(join(cwd, "storage-")),
    DISTRI_SECRET: "a secret for this check, and for nothing else",
    DASHBOARD_TOKEN: "a-token-for-this-check-only"
  }
  const terminal = { cwd, env: { ...env, ...variables, ...engine } }
  const node = yield* Effect.acquireRelease(
    Effect.sync(() => start(command, terminal)),
    ({ stop }) => Effect.promise(stop)
  )
  yield* Effect.promise(async () => {
    await node.printed(/the gateway listens on/)
    assert.match(await read(`http://${DISTRI_DASHBOARD}`), /<title>/)
    assert.match(await run("node_modules/.bin/distri ready", terminal), /is ready/)
  })
  if (Chromium.missing && !process.env["CI"]) return reportSkipped(`the page ${Chromium.missing}`)
  const { page, problems } = yield* Chromium.openPage
  yield* Effect.promise(async () => {
    await page.goto(`http://${DISTRI_HTTP}`)
    const fields = { name: "Ada", email: "ada@example.test", password: "long enough" }
    for (const [name, text] of Object.entries(fields)) await page.getByPlaceholder(name).fill(text)
    for (const name of ["Sign up", "Say hello"]) await page.getByRole("button", { name }).click()
    await page.getByText("Ada: 1").waitFor()
    const where = await page.evaluate<string>('fetch("/where").then((reply) => reply.text())')
    assert.match(where, /-image\/dist\//, "the thread uses the bundle")
  })
  assert.deepEqual(problems, [])
  console.log(`the built template works with ${Object.keys(engine)}`)
}, Effect.scoped)
