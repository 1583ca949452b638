/** Runs a seed in simulated time, and shrinks its history if it fails. */
import { PostgresEngine } from "@distri/postgres"
import * as Effect from "effect/Effect"
import { compare, type Failure, type Tally } from "./compare.ts"
import type { History, Step } from "./history.ts"
import { remove } from "./model.ts"
import { simulate } from "./simulate.ts"

export const check = async (history: History, tally: Tally = {}) =>
  Effect.runSync(await simulate(history, compare(history, tally)))

/** In real time, so a failure may not repeat. */
export const checkOnPostgres = (url: string, history: History, tally: Tally = {}) =>
  compare(history, tally, PostgresEngine.layer({ url, schema: `seed_${history.seed}` }))

export const kindOf = ({ issue }: Failure) => issue.split("\n")[0]

/** The later steps are written for the new release. */
const deploys = (step?: Step): boolean =>
  step?.kind === "deploy" || (step !== undefined && "meanwhile" in step && deploys(step.meanwhile))

/** Leaves out each step and each document without which the history fails in the same way. */
export const shrink = async (whole: History, first: Failure) => {
  let history: History = { ...whole, steps: whole.steps.slice(0, first.steps) }
  let failure = first
  const attempt = async (change: Partial<History>) => {
    const found = await check({ ...history, ...change })
    if (found && kindOf(found) === kindOf(first))
      [history, failure] = [{ ...history, ...change }, found]
  }
  for (let at = history.steps.length - 1; at > 0; at -= 1)
    if (!deploys(history.steps[at])) await attempt({ steps: history.steps.toSpliced(at, 1) })
  for (const { _id } of whole.initial) {
    const { data, reasons } = remove(history.initial, [_id])
    if (reasons.length === 0 && data.length > 0 && data.length < history.initial.length)
      await attempt({ initial: data })
  }
  return [history, failure] as const
}

export const lineOf = (value: unknown) =>
  `  ${JSON.stringify(value).replaceAll(/"([\w$]+)":/g, "$1:")}`

export const report = (
  { initial, releases, seed, steps, ...settings }: History,
  failure: Failure
) =>
  [
    `seed ${seed}, step ${failure.steps}, ${failure.issue}`,
    ...Object.entries({
      settings: [settings],
      releases,
      documents: initial,
      steps: steps.slice(0, failure.steps),
      log: failure.log
    }).flatMap(([title, items]) => [`${title}:`, ...items.map(lineOf)]),
    `to repeat and shrink it: pnpm check model --from ${seed} --seeds 1${settings.hasTriggers ? " --triggers" : ""}`
  ].join("\n")
