/** `pnpm check pages`: searches seeds of the model test, or repeats one. */
import { Effect } from "effect"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"
import { isBugName } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

const help = `Drives two React pages in the simulator through calls, changes of login, lost replies and failovers.
Checks that a write is stored as its user, in its order and once, and that each page ends equal to the database.

pnpm check pages [flags]
  --seeds N     how many seeds to run (default 300)
  --from N      the first seed (default 1)
  --seed N      runs one seed, and prints all its events
  --break BUG   plants a bug of packages/harness/mutants/bugs.ts`

const print = (line: string) => process.stdout.write(`${line}\n`)

const { values } = parsed({
  options: {
    seeds: { type: "string", default: "300" },
    from: { type: "string", default: "1" },
    seed: { type: "string" },
    break: { type: "string", multiple: true, default: [] },
    help: { type: "boolean", short: "h" }
  }
})
if (values.help) {
  print(help)
  process.exit()
}
const isOne = values.seed !== undefined
const from = wholeOf(isOne ? "seed" : "from", values.seed ?? values.from, 0)
const seeds = isOne ? 1 : wholeOf("seeds", values.seeds, 1)
const bugs = values.break.map((name) =>
  isBugName(name) ? name : complain(`no bug is named ${name}`)
)
const { run } = await withBugs(bugs, () => import("./run.ts"))

const total = { calls: 0, successes: 0, failed: 0 }
const events = new Map<string, number>()
for (let seed = from; seed < from + seeds; seed++) {
  const { calls, counts, successes, trace, violations } = await Effect.runPromise(run(seed))
  if (isOne) print(trace.join("\n"))
  for (const [rule, detail] of Object.entries(violations)) print(`seed ${seed}: ${rule}: ${detail}`)
  for (const [event, count] of counts) events.set(event, (events.get(event) ?? 0) + count)
  if ((seed - from) % 25 === 24) print(`${seed - from + 1} of ${seeds} seeds`)
  total.calls += calls
  total.successes += successes
  total.failed += Math.sign(Object.keys(violations).length)
}
for (const event of [...events.keys()].toSorted())
  print(`${String(events.get(event)).padStart(8)}  ${event}`)
print(
  `${total.successes} of ${total.calls} calls succeeded; ${total.failed} of ${seeds} seeds failed`
)
// A single seed may be mostly faults.
const isVacuous = !isOne && total.successes <= total.calls / 2
if (isVacuous) print("most calls have to succeed, or the checks show little")
if (isVacuous || total.failed > 0) process.exitCode = 1
