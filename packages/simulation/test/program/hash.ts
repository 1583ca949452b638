/** Prints the hash of each seed in its arguments, so that a test can compare runs across processes. */
import * as Effect from "effect/Effect"
import * as Sim from "../../src/Sim.ts"
import { options } from "./register.ts"

for (const seed of process.argv.slice(2).map(Number)) {
  const { hash } = await Effect.runPromise(Sim.run(options({ seed, faults: allFaults() })))
  process.stdout.write(`${hash}\n`)
}

function allFaults(): Sim.FaultPlan {
  return { partitions: true, slowness: true, resets: true, pauses: true, clocks: true }
}
