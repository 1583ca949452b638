/**
 * Finds the documents beyond a bound without its index, for which a full database has no room (KP5).
 *
 * It reads the collection once, by id, and remembers the positions of at most twice the documents to keep.
 */
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import * as KeyText from "@distri/store/state/KeyText"
import type { Stored } from "@distri/store/state/State"
import { compare } from "@distri/store/value/Compare"
import type { Any } from "@distri/database/collection/schema/Definition"
import { pathsOf } from "@distri/database/collection/schema/keep"
import { DbRead } from "@distri/functions/DbRead"
import type * as LocalQueries from "@distri/functions/node/LocalQueries"
import { asSystem } from "@distri/functions/System"
import { lowestAt } from "@distri/database/collection/schema/schemaFields"
import { isKey, valueAt } from "./groups.ts"

const pageSize = 500

/** Passes them to `visit` in batches, with only their id, `by` and `per`. Returns their number. */
export const visitExcess = Effect.fnUntraced(function* (
  queries: LocalQueries.Run,
  definition: Any,
  visit: (excess: ReadonlyArray<Stored>) => Effect.Effect<unknown, unknown>
) {
  const { collection, declaredBound, document: schema } = definition
  const { by, newest, per } = declaredBound!
  const fields = ["_id", ...pathsOf(declaredBound!).map((path) => path.split(".")[0]!)]
  const typeOfBy = typeof lowestAt(schema.ast, by)
  const newestFirst = ({ document: a }: Stored, { document: b }: Stored) =>
    compare(valueAt(b, by), valueAt(a, by)) || compare(b._id, a._id)
  const groups = new Map<string, Array<Stored>>()
  const excess: Array<Stored> = []
  let count = 0
  const cut = (group: Array<Stored>) => {
    group.sort(newestFirst)
    for (const stored of group.splice(newest)) excess.push(stored)
  }
  const flush = Effect.whileLoop({
    while: () => excess.length > 0,
    body: () => {
      const batch = excess.splice(-pageSize)
      count += batch.length
      return visit(batch)
    },
    step: () => {}
  })

  let page: ReadonlyArray<Stored> = []
  do {
    const filter = { _id: { $gt: page.at(-1)?.document._id ?? "" } }
    const read = { collection, filter, sort: [["_id", 1]], limit: pageSize } as const
    page = yield* queries("distri/Keep", asSystem(DbRead.use(({ find }) => find(definition, read))))
    for (const stored of page) {
      const [position, key] = [valueAt(stored.document, by), valueAt(stored.document, per)]
      if (!isKey(position) || typeof position !== typeOfBy) continue
      if (per !== undefined && !isKey(key)) continue
      const group = groups.get(KeyText.of(key)) ?? []
      groups.set(KeyText.of(key), group)
      group.push({ ...stored, document: Struct.pick(stored.document, fields) as never })
      if (group.length === 2 * newest) cut(group)
    }
    yield* flush
  } while (page.length === pageSize)
  groups.forEach(cut)
  yield* flush
  return count
})
