/** Fails, or warns of, each query that reads the time or random numbers (FN64). */
import * as ImpureQueries from "@distri/functions/queries/ImpureQueries"
import nodeCrypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"

export const warnOfImpureQueries = ImpureQueries.layerWithGlobals(nodeCrypto, syncBuiltinESMExports)
