/** `pnpm check model`: compares many generated histories with the model. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as Effect from "effect/Effect"
import { parsed, wholeOf } from "../../../harness/commandLine.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import type { Tally } from "./compare.ts"
import { withDefaultSteps } from "./defaults.ts"
import { generate } from "./history.ts"
import * as Search from "./search.ts"
import * as Tenants from "./tenants/search.ts"
import { withTriggers } from "./triggers.ts"

const help = `Sends generated writes through every entry point, and compares the documents with a model.

  pnpm check model [options]

  --seeds N   how many histories (200)
  --from N    the first seed (1)
  --steps N   ends each history after that many steps
  --triggers  adds a trigger that keeps a sum, and a history
  --tenants   uses another application, which combines triggers, cascades, schedules, imports and restores
  --all       lists every failure, instead of shrinking the first
  --postgres  runs on a PostgreSQL server that it starts, in real time and without shrinking`

const { values } = parsed({
  options: {
    seeds: { type: "string", default: "200" },
    from: { type: "string", default: "1" },
    steps: { type: "string", default: "100" },
    all: { type: "boolean" },
    triggers: { type: "boolean" },
    tenants: { type: "boolean" },
    postgres: { type: "boolean" },
    help: { type: "boolean" }
  }
})
const print = (line: string) => process.stdout.write(`${line}\n`)

const entryPoints = {
  ...Search,
  generate: (seed: number) => {
    const drawn = withDefaultSteps(generate(seed))
    return values.triggers ? withTriggers(drawn) : drawn
  }
}
// Each takes only its own histories.
const model = (values.tenants ? Tenants : entryPoints) as typeof entryPoints
const { check, checkOnPostgres, report, shrink } = model

const search = Effect.fnUntraced(function* (from: number, seeds: number, steps: number) {
  const server = values.postgres ? yield* Postgres.start() : undefined
  const tally: Tally = {}
  let passed = 0
  for (let seed = from; seed < from + seeds; seed += 1) {
    const whole = model.generate(seed)
    const history = { ...whole, steps: whole.steps.slice(0, steps) }
    const failure = yield* server
      ? checkOnPostgres(server.url, history, tally)
      : Effect.promise(() => check(history, tally))
    if (failure !== undefined) process.exitCode = 1
    if (failure === undefined) passed += 1
    else if (values.all)
      print(
        `seed ${seed}, step ${failure.steps}, ${[failure.issue, ...failure.log.slice(-1)].join("\n").replaceAll("\n", "; ")}`
      )
    else if (server) return print(report(history, failure))
    else return print(report(...(yield* Effect.promise(() => shrink(history, failure)))))
  }
  for (const name of Object.keys(tally).toSorted())
    print(
      name.padEnd(30) +
        Object.entries(tally[name]!)
          .map(([outcome, count]) => `${count} ${outcome}`.padStart(16))
          .join("")
    )
  print(`${passed} of ${seeds} seeds passed`)
}, Effect.scoped)

if (values.help) print(help)
else
  NodeRuntime.runMain(
    search(
      wholeOf("from", values.from, 0),
      wholeOf("seeds", values.seeds, 1),
      wholeOf("steps", values.steps, 1)
    )
  )
