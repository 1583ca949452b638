/** The released subpath `functions/corrections/reads`. No node loads this file. */
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import * as Corrected from "../corrections/reads.ts"
import type { DbRead } from "../DbRead.ts"

export { collect, correctionFor, mayNeed, orphansOf, type Reading } from "../corrections/reads.ts"

/** @deprecated `db` corrects its reads itself. */
export const correcting = (
  host: FunctionHost,
  plain: DbRead["Service"],
  reading: Corrected.Reading
): DbRead["Service"] => {
  const reader = { ...reading, host, stored: plain }
  return {
    meter: reading.meter,
    skips: plain.skips === true,
    get: (definition, id) => Corrected.get(reader, definition, id),
    find: (definition, query) => Corrected.find(reader, definition, query),
    count: (...args) => Corrected.count(reader, ...args),
    group: (...args) => Corrected.group(reader, ...args)
  }
}
