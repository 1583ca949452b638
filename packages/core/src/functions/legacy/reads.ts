/** The released subpath `functions/corrections/reads`. No node loads this file. */
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { readCorrected, type Reading } from "../corrections/reads.ts"
import type { DbRead } from "../DbRead.ts"
import { perform, toReader } from "../ReadRequest.ts"

export { collect, correctionFor, mayNeed, orphansOf, type Reading } from "../corrections/reads.ts"

/** @deprecated `db` corrects its reads itself. */
export const correcting = (
  _host: FunctionHost,
  plain: DbRead["Service"],
  reading: Reading
): DbRead["Service"] =>
  toReader(
    (request) => readCorrected(reading, request, () => perform(request, plain)),
    reading.meter,
    plain.skips === true
  )
