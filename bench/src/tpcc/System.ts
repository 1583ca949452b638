/** What the benchmark needs of each side: Distri (`distri.ts`), and an application server with SQL (`sql.ts`). */
import type { Chunk } from "./population.ts"
import type { Kind, Row, Table } from "./spec.ts"

export interface System {
  /** Starts the servers again, after a crash. */
  readonly restart: () => Promise<unknown>
  /** Waits until the servers are ready. Fails if one has exited. */
  readonly connect: () => Promise<Connection>
  /** Starts a CPU profile of each node. The returned function writes the profiles, as `NAME-node-N.cpuprofile`. */
  readonly profile?: (name: string) => Promise<() => Promise<unknown>>
}

export interface Connection {
  readonly load: (chunks: Generator<Chunk>) => Promise<unknown>
  /** Rejects with an error whose `_tag` is `InvalidItem` if a new-order rolls back. */
  readonly call: (kind: Kind, input: Row, idempotencyKey?: string) => Promise<any>
  readonly scan: Scan
  readonly close: () => Promise<unknown>
}

/** Reads all rows of a table, in pages. */
export type Scan = (
  table: Table,
  fields: ReadonlyArray<string>
) => AsyncIterable<ReadonlyArray<Row>>
