/** Deliberate bugs: paths that skip a trigger. `bugs.ts` explains them. */
import { bug } from "./patch.ts"

export const triggerBugs = {
  /** The leader commits the steps of a large cascade directly. */
  sweepSkipsTriggers: bug("TG8", [
    "features/src/references/part.ts",
    "commitWithTriggers(host,",
    "commitWithTriggers({ ...host, triggers: { of: () => false } },"
  ]),
  /** A cascade within a mutation fires nothing. */
  cascadeSkipsTriggers: bug("TG8", [
    "functions/src/transaction/triggers.ts",
    "const [isReplaced, isForeign] =",
    "if (isCascade) return\nconst [isReplaced, isForeign] ="
  ])
}
