/** `node checkLibraries.ts [SEEDS]`: runs each seed of `libraries.ts` twice, and compares hashes and answers. */
import { isDeepStrictEqual } from "node:util"
import * as Effect from "effect/Effect"
import * as Sim from "../../src/Sim.ts"
import { print } from "../simulate/progress.ts"
import { options } from "./libraries.ts"

const seeds = Number(process.argv[2] ?? 200)
const hashes = new Set<string>()
let [passed, answered] = [0, 0]
for (let seed = 1; seed <= seeds; seed++) {
  const run = Sim.run(options(seed))
  const [first, second] = await Effect.runPromise(Effect.all([run, run]))
  hashes.add(first.hash)
  answered += first.history.filter(({ outcome }) => outcome !== undefined).length
  if (first.violations.length > 0) print(Sim.describe(first))
  else if (first.hash === second.hash && isDeepStrictEqual(first.history, second.history)) passed++
  else print(`seed ${seed} does not repeat`)
}
print(`${passed} of ${seeds} seeds pass and repeat: ${hashes.size} hashes, ${answered} answers`)
process.exitCode = passed === seeds ? 0 : 1
