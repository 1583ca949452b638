/** The options of `npm test` and `npm run check`. Your invariants go here. */
import type { Sim } from "distri/simulation"

// The check fails unless this share of the services has succeeded at least once.
export const options: Sim.CheckOptions = { coverageMin: 0.9 }
