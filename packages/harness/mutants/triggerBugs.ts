/** Deliberate bugs: paths that skip a trigger. `bugs.ts` explains them. */
import { bug } from "./patch.ts"

export const triggerBugs = {
  /** The leader commits the steps of a large cascade directly. */
  sweepSkipsTriggers: bug("TG8", [
    "features/src/upgrades/part.ts",
    "commitWithTriggers(host, migrator.runner)",
    "commitWithTriggers({ ...host, triggers: { of: () => false } }, migrator.runner)"
  ]),
  /** A cascade within a mutation fires nothing. */
  cascadeSkipsTriggers: bug("TG8", [
    "functions/src/transaction/triggers.ts",
    "const [isReplaced, isForeign] =",
    "if (isCascade) return\nconst [isReplaced, isForeign] ="
  ])
}
