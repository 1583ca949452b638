/** The verdict while `distri dev` starts its nodes (DA65). The page needs it too, because its server restarts. */
import type { Verdict } from "../protocol/api.ts"

export const transitionVerdict = (transition: string): Verdict => ({
  level: "warning",
  summary: `${transition}…`,
  detail: "Calls wait until the nodes are ready."
})
