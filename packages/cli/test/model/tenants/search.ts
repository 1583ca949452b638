/** Runs a seed of the tenants, and shrinks its history if it fails. `../search.ts` does that for the entry points. */
import { PostgresEngine } from "@distri/postgres"
import * as Effect from "effect/Effect"
import type { Failure, Tally } from "../compare.ts"
import { kindOf, lineOf } from "../search.ts"
import { simulate } from "../simulate.ts"
import { compare } from "./compare.ts"
import type { History } from "./history.ts"

export { generate } from "./history.ts"

export const check = async (history: History, tally: Tally = {}) =>
  Effect.runSync(await simulate(history, compare(history, tally)))

export const checkOnPostgres = (url: string, history: History, tally: Tally = {}) =>
  compare(history, tally, PostgresEngine.layer({ url, schema: `tenants_${history.seed}` }))

/** The first steps fill the cloud, and take the first backup. */
export const shrink = async (whole: History, first: Failure) => {
  let [history, failure] = [{ ...whole, steps: whole.steps.slice(0, first.steps) }, first]
  for (let at = history.steps.length - 2; at > 2; at -= 1) {
    const shorter = { ...history, steps: history.steps.toSpliced(at, 1) }
    const found = await check(shorter)
    if (found && kindOf(found) === kindOf(first)) [history, failure] = [shorter, found]
  }
  return [history, failure] as const
}

export const report = ({ seed, steps, ...settings }: History, failure: Failure) =>
  [
    `seed ${seed}, step ${failure.steps}, ${failure.issue}`,
    ...[settings, ...steps.slice(0, failure.steps), ...failure.log].map(lineOf),
    `to repeat and shrink it: pnpm check model --tenants --from ${seed} --seeds 1`
  ].join("\n")
