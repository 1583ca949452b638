/** Keeps what `db` has returned to a mutation, since its user may attach the files in that (FI4). */
import * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { FileRecords } from "../../database/node/internal/fileRecords.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbWrite } from "../DbWrite.ts"

export const hasFiles = ({ collections }: State): boolean =>
  Tree.get(collections, FileRecords.collection) !== undefined

/** `read` and `write` have applied the rules, so `seen` gets no hidden document. */
export const noting = (
  seen: Array<unknown>,
  read: DbRead["Service"],
  write: DbWrite["Service"]
) => {
  const noted = <A, E>(result: Effect.Effect<A, E>) =>
    Effect.mapEager(result, (value) => (seen.push(value), value))
  return {
    read: {
      ...read,
      get: (...args) => noted(read.get(...args)),
      find: (...args) => noted(read.find(...args)),
      group: (...args) => noted(read.group(...args))
    } satisfies typeof read,
    write: ((...args) => noted(write(...args))) satisfies typeof write
  }
}
