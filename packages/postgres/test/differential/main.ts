/** Compares the PostgreSQL engine with the embedded store: `pnpm check postgres`. */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import { runCheck, say, whole } from "../../../harness/verdict.ts"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import { roundOfFunctions } from "./functions.ts"
import { round } from "./round.ts"
import { Tally } from "./Twins.ts"

const help = `Sends the same random commands and reads to the embedded store and to two nodes on PostgreSQL.

  pnpm check postgres [options]

  --operations N  how many commands and reads, at least (200000)
  --seed N        of the first round; each further round has the next one (1)
  --help

It starts a server of its own. Each round has a new database. Judged: results, revisions, changes, digests, pages,
cursors, plans, counts, groups and previews are the same, also at old versions while writes go on. Every fifth
round also runs mutations and live queries on whole nodes. A failure names its round's seed, with which the commands
are the same again, but not the timing of the reads. The status is 0 when there was no difference, 1 when there was,
and 2 when the options are wrong.
`

const { values } = parsed({
  options: {
    operations: { type: "string", default: "200000" },
    seed: { type: "string", default: "1" },
    help: { type: "boolean", default: false }
  }
})
if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}
const operations = wholeOf("operations", values.operations, 1)
const firstSeed = wholeOf("seed", values.seed, 0)
if (Postgres.installed === undefined) complain(`this ${Postgres.notInstalled}`)

const operationsPerRound = 1500
const stepsOfFunctions = 10

runCheck(
  Effect.gen(function* () {
    const { url } = yield* Postgres.start()
    const tally = new Tally()
    for (let seed = firstSeed; tally.operations < operations; seed += 1) {
      const both = Effect.andThen(
        round(url, seed, operationsPerRound, tally),
        seed % 5 === 0 ? roundOfFunctions(url, seed, stepsOfFunctions, tally) : Effect.void
      )
      yield* Effect.tapCause(both, () =>
        say(`after ${whole(tally.operations)} operations, in the round of --seed ${seed}:`)
      )
      yield* say(`seed ${seed}: ${whole(tally.operations)} operations`)
    }
    for (const what of [...tally.keys()].toSorted())
      yield* Console.log(`${whole(tally.get(what)!).padStart(9)}  ${what}`)
    return `no difference in ${whole(tally.operations)} operations`
  }).pipe(Effect.scoped)
)
