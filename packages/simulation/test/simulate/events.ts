/** `simulate events`: simulates topics and their consumers (`cloud/events.ts`). */
import { availableParallelism } from "node:os"
import * as Effect from "effect/Effect"
import * as Sim from "../../src/Sim.ts"
import { eventsOptions } from "../cloud/events.ts"
import { parsed, wholeOf } from "../../../harness/commandLine.ts"
import { print, progress } from "./progress.ts"
import { search } from "./search.ts"

const help = `Publishes events while nodes fail, and checks that each consumer gets all, in order, and writes once.

  --seeds N    how many seeds to run (default 300)
  --from N     the first seed (default 1)
  --jobs N     how many processes run them (default: one for each core)`

export const work = (seeds: ReadonlyArray<number>) =>
  Effect.runPromise(
    Effect.forEach(seeds, (seed) => {
      const acknowledged: Array<string> = []
      return Effect.map(Sim.run(eventsOptions(seed, acknowledged)), (report) => {
        const { events, faults, simulatedMs, violations } = report
        const published = acknowledged.length
        return { seed, ran: 1, events, simulatedMs, published, faults: faults.length, violations }
      })
    })
  )

export const main = async (args: ReadonlyArray<string>): Promise<void> => {
  const { values } = parsed({
    args: [...args],
    options: {
      seeds: { type: "string", default: "300" },
      from: { type: "string", default: "1" },
      jobs: { type: "string", default: String(availableParallelism()) },
      help: { type: "boolean", short: "h" }
    }
  })
  if (values.help) return print(help)
  const runs = Sim.seeds({
    fresh: wholeOf("seeds", values.seeds, 1),
    from: wholeOf("from", values.from, 0)
  })
  const report = progress(runs.length)
  const total = { published: 0, faults: 0, failed: 0 }
  const onDone = (results: Awaited<ReturnType<typeof work>>) => {
    for (const { faults, published, seed, violations, ...part } of results) {
      report(part, false)
      total.published += published
      total.faults += faults
      total.failed += Math.sign(violations.length)
      for (const { detail, rule } of violations) print(`seed ${seed}: ${rule}: ${detail}`)
    }
    return false
  }
  const jobs = wholeOf("jobs", values.jobs, 1)
  await search({ subject: "events", runs, chunk: 1, jobs, work, onDone })
  report({ ran: 0, simulatedMs: 0, events: 0 }, true)
  print(`${total.published} events published, ${total.faults} faults, ${total.failed} seeds failed`)
  if (total.failed > 0) process.exitCode = 1
}
