/**
 * Serves the reads of `db`, in queries and mutations alike. Each read checks that it belongs to the run, applies the
 * access rules (AC3), corrects for unfinished migrations and cascades (DB70, RF5), and copies its result (FN20).
 */
import * as Effect from "effect/Effect"
import type { Stored } from "@distri/store/state/State"
import { copy } from "@distri/store/value/Copy"
import type { Any } from "@distri/database/collection/schema/Definition"
import { getVisible, type ReadAccess, Rules, searchVisible } from "../access/rules.ts"
import * as Corrected from "../upgrades/reads.ts"
import type { DbRead } from "../DbRead.ts"
import type { Run } from "./ownRun.ts"

/** Undefined on a node without users. Rules read through `reader` too, so the run depends on what they read. */
export const makeRules = (run: Run, reader: Corrected.Reader): Rules | undefined =>
  run.host.gate.options.hasUsers
    ? new Rules(run.host, run.meter, (access) => makeDbRead(run, reader, access))
    : undefined

export const makeDbRead = (
  run: Run,
  reader: Corrected.Reader,
  access: ReadAccess | undefined = makeRules(run, reader),
  onResult?: (definition: Any, result: unknown) => void
): DbRead["Service"] => {
  const deliver = <A>(definition: Any, reading: Effect.Effect<A>, copyOf?: (found: A) => A) => {
    if (copyOf === undefined && onResult === undefined) return reading
    return Effect.mapEager(reading, (found) => {
      const result = copyOf ? copyOf(found) : found
      onResult?.(definition, result)
      return result
    })
  }
  return {
    meter: run.meter,
    get: (definition, id, mayShare) => {
      const rejection = run.checkUse(definition, "get")
      if (rejection) return rejection
      const found = getVisible(access, definition, () => Corrected.get(reader, definition, id))
      return deliver(definition, found, mayShare ? undefined : copyIfFound)
    },
    find: (definition, query, mayShare) => {
      const rejection = run.checkUse(definition, "find")
      if (rejection) return rejection
      const found = searchVisible(access, definition, copy(query), (narrowed) =>
        Corrected.find(reader, definition, narrowed)
      )
      return deliver(definition, found, mayShare ? undefined : copyAll)
    },
    count: (definition, query) =>
      run.checkUse(definition, "count") ??
      searchVisible(access, definition, copy(query), (narrowed) =>
        Corrected.count(reader, definition, narrowed)
      ),
    group: (definition, query, grouping) => {
      const rejection = run.checkUse(definition, "grouping")
      if (rejection) return rejection
      const groups = searchVisible(access, definition, copy(query), (narrowed) =>
        Corrected.group(reader, definition, narrowed, grouping)
      )
      return deliver(definition, groups, copy)
    }
  }
}

const copyStored = (stored: Stored): Stored => ({ ...stored, document: copy(stored.document) })
const copyIfFound = (stored: Stored | undefined) => stored && copyStored(stored)
const copyAll = (all: ReadonlyArray<Stored>): ReadonlyArray<Stored> => all.map(copyStored)
