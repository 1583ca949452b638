/** The released subpath `functions/files/seen`. No node loads this file. */
import * as Effect from "effect/Effect"
import type { Gate } from "../../database/caller/Gate.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbWrite } from "../DbWrite.ts"
import { mayAttachResults } from "../transaction/files.ts"

export { hasFiles } from "../transaction/files.ts"

/** @deprecated `db` notes these results itself. */
export const noting = (
  seen: Array<unknown>,
  gate: Gate,
  read: DbRead["Service"],
  write: DbWrite["Service"]
): { read: DbRead["Service"]; write: DbWrite["Service"] } => {
  const noted = <A, E>(result: Effect.Effect<A, E>) =>
    mayAttachResults(gate) ? Effect.tap(result, (it) => Effect.succeed(seen.push(it))) : result
  return {
    read: {
      ...read,
      get: (definition, id) => noted(read.get(definition, id)),
      find: (definition, query) => noted(read.find(definition, query)),
      group: (...args) => noted(read.group(...args))
    },
    write: (...args) => noted(write(...args))
  }
}
