/** The released subpath `functions/files/seen`. No node loads this file. */
import * as Effect from "effect/Effect"
import type { Gate } from "../../database/caller/Gate.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbWrite } from "../DbWrite.ts"
import { mayAttachResults } from "../path/files.ts"
import { perform, toReader } from "../ReadRequest.ts"

export { hasFiles } from "../path/files.ts"

/** @deprecated `db` notes these results itself. */
export const noting = (
  seen: Array<unknown>,
  gate: Gate,
  read: DbRead["Service"],
  write: DbWrite["Service"]
): { read: DbRead["Service"]; write: DbWrite["Service"] } => {
  const noted = <A, E>(result: Effect.Effect<A, E>) =>
    mayAttachResults(gate) ? Effect.tap(result, (it) => Effect.succeed(seen.push(it))) : result
  const reader = toReader((it) => noted(perform(it, read)), read.meter!, read.skips === true)
  return { read: { ...reader, count: read.count }, write: (...args) => noted(write(...args)) }
}
