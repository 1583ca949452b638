/** Runs the examples on PostgreSQL, as processes and with the flags that their users have. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { execFile } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import type { Postgres } from "../../../harness/postgres/Postgres.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"

const test = withSharedServer()
const cwd = join(import.meta.dirname, "../../../..")
const { DISTRI_DATA: data, ...inherited } = process.env

/** Returns the output. Fails with all of it if the program does. */
const run = (args: ReadonlyArray<string>, env = {}) =>
  Effect.tryPromise({
    try: (signal) =>
      promisify(execFile)(process.execPath, args, { cwd, env: { ...inherited, ...env }, signal }),
    catch: (error) => new Error(`${error}\n${(error as { stdout?: string }).stdout}`)
  }).pipe(Effect.map(({ stdout }) => stdout))

/** The number of documents of a collection, in the schema whose name begins with `prefix`. */
const countOf = Effect.fnUntraced(function* (
  { sql }: Postgres,
  prefix: string,
  collection: string
) {
  const [found] = yield* sql(
    "select nspname::text from pg_namespace where starts_with(nspname, $1)",
    prefix
  )
  const from = `${found!["nspname"]}.documents`
  return (yield* sql(`select from ${from} where collection = $1`, collection)).length
})

test("examples/hello answers its client", function* ({ url }) {
  const args = ["examples/hello/postgres.ts", url, "127.0.0.1:0"]
  const options = { cwd, stopSignal: "SIGTERM" } as const
  const { printed } = yield* ProgramProcess.startCommand(process.execPath, args, options)
  const address = (yield* Effect.promise(() => printed(/ready on (\S+)\s/)))[1]!
  assert.include(yield* run(["examples/hello/client.ts", address]), "HELLO")
})

test("every section of the database's guide runs", function* (server) {
  const output = yield* run(["examples/database/guide.ts", "--postgres", server.url])
  assert.include(output, 'Index city (address.city = "Oslo", age >= 60): 28 looked at, 28 found')
  assert.include(output, "All checks passed.")
  assert.isAbove(yield* countOf(server, "guide_", "users"), 200)
})

test("examples/orders pays each order once, while its nodes are killed", function* (server) {
  const flags = ["--orders", "300", "--every", "2", "--postgres", server.url]
  const output = yield* run(["examples/orders/main.ts", "kill", ...flags])
  assert.include(output, "kill -9")
  assert.include(output, "each payment was made once")
  assert.equal(yield* countOf(server, "orders_", "products"), 49)
})

const conduit =
  "Conduit passes RealWorld's suite under `distri dev`, also while its leader is killed"
const suite = join(data ?? "", "realworld/Conduit.postman_collection.json")
if (data === undefined || !existsSync(suite))
  it.skip(`${conduit} (DISTRI_DATA names no folder that has the suite)`)
else
  test(conduit, function* (server) {
    const output = yield* run(["scripts/checkConduit.ts", suite], {
      DISTRI_DEV_ENGINE: `${server.url}?schema=conduit`
    })
    assert.include(output, "passed with the leader killed: 311 of 311")
    assert.equal(yield* countOf(server, "conduit", "users"), 4)
  })
