/** Keeps what `db` has returned to a mutation, since its user may attach the files in that (FI4). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Gate } from "../../database/caller/Gate.ts"
import { FileRecords } from "../../database/node/internal/fileRecords.ts"
import { Acting } from "../../rpc/Actor.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbWrite } from "../DbWrite.ts"

export const hasFiles = ({ collections }: State): boolean =>
  Tree.get(collections, FileRecords.collection) !== undefined

/**
 * `read` and `write` have applied the rules, so `seen` gets no hidden document. On a closed node, neither does it get
 * what the system has read.
 */
export const noting = (
  seen: Array<unknown>,
  { options }: Gate,
  read: DbRead["Service"],
  write: DbWrite["Service"]
) => {
  const noted = <A, E>(result: Effect.Effect<A, E>) =>
    options.isClosed && Fiber.getCurrent()!.getRef(Acting)?._tag === "System"
      ? result
      : Effect.mapEager(result, (value) => (seen.push(value), value))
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
