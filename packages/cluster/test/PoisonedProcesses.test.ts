// @module-tag long
import { it } from "@effect/vitest"
import * as Check from "./poison/check.ts"

/** A majority stays only if a node restarts within two thirds of this. On a busy machine it takes 5 s. */
const leaseMs = 18_000

it.live.each(["message", "job"] as const)(
  "a %s that ends real processes is set aside while writes go on, and a retry finishes it",
  (kind) => Check.run([kind], leaseMs),
  300_000
)
