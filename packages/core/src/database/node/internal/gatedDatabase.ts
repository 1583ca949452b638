/** Puts the node's `Gate` before the `Database` that its program gets (AC8). */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { anyCollection, type Gate } from "../../caller/Gate.ts"
import {
  type Entrance,
  gatedDocuments,
  gatedMethod,
  gatedTransaction,
  outside
} from "../../caller/internal/gated.ts"
import type { Database } from "../Database.ts"
import { isSystemCollection } from "./systemCollections.ts"

type Service = Database["Service"]

const ungated = new WeakMap<Service, Service>()

/** For the node's own parts, whose callers have passed the gate or the option `database`. */
export const withoutGate = (database: Service): Service => ungated.get(database) ?? database

const entranceOf = (gate: Gate): Entrance => ({ gateIn: () => gate, place: outside, narrows: true })

/** Dies unless this fiber may execute the operations. */
export const mayWrite = ({ host }: Service, operations: ReadonlyArray<unknown>) =>
  host?.gate.isGuarding
    ? gatedMethod(entranceOf(host.gate), () => Effect.void, { operations })()
    : Effect.void

export const withGate = (database: Service): Service => {
  const { gate } = database.host!
  if (!gate.isGuarding) return database
  const entrance = entranceOf(gate)
  const execute = gatedMethod(entrance, database.executeForRemoteCaller)
  const whole = <A, E>(stream: Stream.Stream<A, E>) =>
    Stream.unwrap(gatedMethod(entrance, () => Effect.succeed(stream), anyCollection)())
  const { localBackup } = database
  const gated: Service = {
    ...database,
    documents: gatedDocuments<never>(entrance, database.documents),
    transaction: gatedTransaction<never>(entrance, database.transaction),
    executeForRemoteCaller: execute,
    executeFromAfar: execute,
    executeAll: gatedMethod(entrance, database.executeAll, {
      collection: [...gate.options.ruled, anyCollection]
    }),
    preview: gatedMethod(entrance, database.preview),
    getAll: gatedMethod(entrance, database.getAll),
    // Its caller then takes `documents.get`.
    getNow: (name, ...rest) =>
      isSystemCollection(name) ? database.getNow?.(name, ...rest) : undefined,
    poll: gatedMethod(entrance, database.poll),
    backup: whole(database.backup),
    ...(localBackup && { localBackup: whole(localBackup) })
  }
  ungated.set(gated, database)
  return gated
}
