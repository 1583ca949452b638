/** `simulate archive`: simulates continuous backup and point-in-time restore (`archive/story.ts`). */
import { availableParallelism } from "node:os"
import * as Effect from "effect/Effect"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"
import { archiveBugs } from "../../../harness/mutants/bugs.ts"
import * as Sim from "../../src/Sim.ts"
import { makeTally, type Tally } from "../archive/audit.ts"
import { run } from "../archive/story.ts"
import { print, progress } from "./progress.ts"
import { search } from "./search.ts"

const help = `Ships the log while nodes and the storage fail, and checks that a restore gives the digest that the cloud had.

  --seeds N    how many seeds to run (default 300)
  --from N     the first seed (default 1)
  --jobs N     how many processes run them (default: one for each core)
  --break BUG  plants a bug: ${Object.keys(archiveBugs).join(", ")}`

export const work = (seeds: ReadonlyArray<number>) => Effect.runPromise(Effect.forEach(seeds, run))

export const main = async (args: ReadonlyArray<string>): Promise<void> => {
  const { values } = parsed({
    args: [...args],
    options: {
      seeds: { type: "string", default: "300" },
      from: { type: "string", default: "1" },
      jobs: { type: "string", default: String(availableParallelism()) },
      break: { type: "string" },
      help: { type: "boolean", short: "h" }
    }
  })
  if (values.help) return print(help)
  if (values.break !== undefined && !Object.hasOwn(archiveBugs, values.break))
    complain(`there is no bug ${values.break}; --help lists all`)
  const runs = Sim.seeds({
    fresh: wholeOf("seeds", values.seeds, 1),
    from: wholeOf("from", values.from, 0)
  })
  const report = progress(runs.length)
  const total = makeTally()
  let failed = 0
  const onDone = (results: Awaited<ReturnType<typeof work>>) => {
    for (const {
      events,
      objects,
      lastEvents,
      profile,
      seed,
      simulatedMs,
      tally,
      violations
    } of results) {
      report({ ran: 1, events, simulatedMs }, false)
      for (const [name, count] of Object.entries(tally)) total[name as keyof Tally] += count
      failed += Math.sign(violations.length)
      if (violations.length > 0) print([...lastEvents, ...objects.keys()].join("\n"))
      for (const { atMs, detail, rule } of violations)
        print(`seed ${seed} ${JSON.stringify(profile)} at ${atMs} ms: ${rule}: ${detail}`)
    }
    return false
  }
  const jobs = wholeOf("jobs", values.jobs, 1)
  await search({ subject: "archive", runs, chunk: 1, jobs, work, onDone })
  report({ ran: 0, simulatedMs: 0, events: 0 }, true)
  print(JSON.stringify(total))
  print(`${total.deadChains} seeds had a dead chain with its own backup, ${failed} seeds failed`)
  if (failed > 0) process.exitCode = 1
}
