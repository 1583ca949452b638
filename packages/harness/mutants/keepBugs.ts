/** Deliberate bugs in bounded collections. `bugs.ts` explains them. */
import { bug } from "./patch.ts"

export const keepBugs = {
  /** Only writes lead to deletes, so an excess outlasts a change of leader or a lower bound. */
  surveyFindsNothing: bug("KP3", [
    "features/src/bounds/trimmer.ts",
    "for (const key of keys) backlog.add(key, 1)",
    ""
  ]),
  /** A deploy lowers the bound without an operator. */
  declaredBoundWins: bug("KP5", [
    "features/src/bounds/trimmer.ts",
    "readExcess(trimmer, bound.newest, group)",
    "readExcess(trimmer, definition.declaredBound!.newest, group)"
  ]),
  /** The bound deletes what a restore writes. */
  restoreKeepsBound: bug("KP7", [
    "features/src/backup/Backup.ts",
    "target.execute(liftBound(collection))",
    'target.execute(liftBound("another"))'
  ])
}
