import * as Effect from "effect/Effect"
import type { BugName } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

/** The function `cloudOptions`, for nodes that have this bug. */
export const cloudOptionsWith = (bug: BugName) =>
  Effect.promise(() => withBugs([bug], () => import("./cloud.ts"))).pipe(
    Effect.map(({ cloudOptions }) => cloudOptions)
  )
