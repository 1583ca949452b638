/** Simulates the chat under faults: `node main.ts [FIRST SEED] [COUNT]`. Exits with 1 if a seed fails. */
import { Sim } from "distri/simulation"
import { Console, Effect } from "effect"
import { Observations } from "./Observations.ts"
import { options } from "./options.ts"

const [first = 1, count = 10] = process.argv.slice(2).map(Number)
if (!Number.isInteger(first) || !Number.isInteger(count))
  throw new Error("give the first seed and the number of seeds, such as 1 100")

await Effect.gen(function* () {
  const totals = { seeds: 0, failed: 0, faults: 0, posts: 0, retries: 0, comparisons: 0 }
  for (let seed = first; seed < first + count; seed += 1) {
    const seen = new Observations()
    const { faults, violations } = yield* Sim.run(options(seed, seen))
    for (const { detail, rule } of violations)
      yield* Console.log(`seed ${seed}: ${rule}: ${detail.slice(0, 1500)}`)
    totals.seeds += 1
    totals.failed += Math.sign(violations.length)
    totals.faults += faults.length
    totals.posts += seen.posts.size
    totals.retries += seen.retries
    totals.comparisons += seen.comparisons
    if (totals.seeds % 25 === 0 || totals.seeds === count)
      yield* Console.log(JSON.stringify(totals))
  }
  if (totals.failed > 0) process.exitCode = 1
}).pipe(Effect.runPromise)
