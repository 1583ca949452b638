/** A few seeds of `pnpm check model --tenants`. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { check, checkOnPostgres, generate, report } from "./tenants/search.ts"

/** They have found a doubled count, an update of a deleted task, a lost schedule, and a probe that ran twice. */
const seeds = [6, 16, 30, 118]

it.each(seeds)(
  "[TG16] [TG18] triggers, cascades, schedules, imports and restores agree with the model, seed %i",
  async (seed) => {
    const history = generate(seed)
    const failure = await check(history)
    if (failure) assert.fail(report(history, failure))
  }
)

withSharedServer()("[TG16] they agree with it on PostgreSQL too", function* ({ url }) {
  const history = generate(6)
  const failure = yield* checkOnPostgres(url, history)
  if (failure) assert.fail(report(history, failure))
})
