/** Deliberate bugs in the store. `bugs.ts` explains them. */
import { bug } from "./patch.ts"

export const storeBugs = {
  /** Takes the keys of a compound index as unchanged if one of its fields is. */
  keepChangedKeys: bug("ST12", [
    "store/src/state/IndexKeys.ts",
    "pathsOf(keys).every(",
    "pathsOf(keys).some("
  ]),
  /** Checks unique keys only for new documents. */
  trustUpdatedKeys: bug("ST12", [
    "store/src/state/Indexes.ts",
    "Node.find(oldKeys, key, byText) >= 0",
    "oldKeys.length > 0"
  ]),
  /** Takes the first field of a unique index as unique by itself. */
  findOneOfCompound: bug("ST11", ["store/src/query/find.ts", "keys.length === 1", "true"]),
  /** Finds an expired document by its unique field. */
  findExpired: bug("ST17", ["store/src/query/find.ts", "entry[1].expiresMs > time", "true"])
}
