// @module-tag long
// @module-tag e2e
import { it } from "@effect/vitest"
import * as Check from "./poison/check.ts"

it.live.each(["message", "job"] as const)(
  "a %s that ends real processes is set aside while writes go on, and a retry finishes it",
  (kind) => Check.run([kind])
)
