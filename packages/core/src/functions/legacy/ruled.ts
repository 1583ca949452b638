/** The released subpath `functions/access/ruled`. No node loads this file. */
import type { Any } from "../../database/collection/Collection.ts"
import type { Permit, VisibleIn } from "../access/permit.ts"
import { Rules } from "../access/rules.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbOperation, DbWrite } from "../DbWrite.ts"
import type { Owner } from "../path/ownRun.ts"
import { perform, type Send, toReader } from "../ReadRequest.ts"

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
    const send: Send = (request) => perform(request, reader)
    const rules = new Rules(host, reader.meter!, send)
    this.reading = () =>
      toReader((request) => rules.read(request, send), reader.meter!, reader.skips === true)
    this.writing = (write) => (definition, operation) =>
      rules.write(definition, operation, (...rest) => write(definition, operation, ...rest))
  }
}
