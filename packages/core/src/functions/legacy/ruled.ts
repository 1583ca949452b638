/** The released subpath `functions/access/ruled`. No node loads this file. */
import * as Effect from "effect/Effect"
import type { Any } from "../../database/collection/Collection.ts"
import type { Permit, VisibleIn } from "../access/permit.ts"
import { getVisible, type ReadAccess, Rules, searchVisible } from "../access/rules.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbOperation, DbWrite } from "../DbWrite.ts"
import type { Owner } from "../run/ownRun.ts"

export type Write = (
  collection: Any,
  operation: DbOperation,
  permit?: Permit,
  visibleIn?: VisibleIn
) => ReturnType<DbWrite["Service"]>

/** @deprecated `db` applies the rules itself. */
export class Ruled {
  readonly reading: () => DbRead["Service"]
  readonly writing: (write: Write) => DbWrite["Service"]

  constructor({ host }: Owner, reader: DbRead["Service"]) {
    const restricted = (access: ReadAccess): DbRead["Service"] => ({
      ...reader,
      get: (from, id) => getVisible(access, from, () => reader.get(from, id)),
      find: (from, query) => searchVisible(access, from, query, (it) => reader.find(from, it)),
      count: (from, query) => searchVisible(access, from, query, (it) => reader.count(from, it)),
      group: (from, query, grouping) =>
        searchVisible(access, from, query, (it) => reader.group(from, it, grouping))
    })
    const rules = new Rules(host, reader.meter!, restricted)
    this.reading = () => restricted(rules)
    this.writing = (write) => (definition, operation) =>
      rules.permitFor(definition).pipe(
        Effect.flatMap((permit) =>
          write(definition, operation, permit, (it) => rules.visibleIn(it))
        ),
        Effect.tap(() => Effect.sync(() => rules.invalidate(definition, operation)))
      )
  }
}
