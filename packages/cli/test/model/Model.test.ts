/** A few seeds of `pnpm check model`. `model.ts` says what a write means, and `compare.ts` what counts as agreement. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import type { Tally } from "./compare.ts"
import { withDefaultSteps } from "./defaults.ts"
import { generate, methods } from "./history.ts"
import { check, checkOnPostgres, report } from "./search.ts"
import { operatorNames } from "@distri/store/command/Command"

const entryPoints = [
  "user",
  "system",
  "job",
  "console",
  "db by id",
  "db by filter",
  "import",
  "restore",
  "direct",
  "transaction",
  "client",
  "expiry"
]

/** Each has found a bug, except 96, whose three nodes lose their leader during cascades. */
const seeds = [20, 33, 34, 42, 96, 206, 326, 1479]
const seedsOfDefaults = [1, 3, 4]

it("[DB81] [DB82] [RF5] [RF6] [AC4] every entry point agrees with the model", async () => {
  const tally: Tally = {}
  for (const history of [
    ...seeds.map(generate),
    ...seedsOfDefaults.map(generate).map(withDefaultSteps)
  ]) {
    const failure = await check(history, tally)
    if (failure) assert.fail(report(history, failure))
  }
  const untried = [...entryPoints, ...methods, ...operatorNames].filter(
    (name) => !tally[name]?.accepted
  )
  assert.deepEqual(untried, [], "no write of these kinds was accepted; add a seed")
})

withSharedServer()("[DB81] they agree with it on PostgreSQL too", function* ({ url }) {
  const history = withDefaultSteps(generate(46))
  const failure = yield* checkOnPostgres(url, history)
  if (failure) assert.fail(report(history, failure))
})
