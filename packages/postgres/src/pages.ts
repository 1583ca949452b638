/** Reads whole tables in order, in pages that are bounded in bytes, within one SQL transaction. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Send, Statement } from "./sql/statements.ts"
import { unavailable } from "./server/server.ts"

const pageMaxBytes = 512 * 1024
const pageMax = 2000
const timeoutMs = 60_000

/**
 * For the rest of a transaction. Each query must follow its index, also without statistics, or each page would sort
 * the whole table. A reader that stalls loses its connection, because it keeps the server from vacuuming.
 */
export const settings: ReadonlyArray<Statement> = [
  "enable_seqscan = off",
  "enable_bitmapscan = off",
  "enable_sort = off",
  "jit = off",
  "idle_in_transaction_session_timeout = '10min'"
].map((setting) => ({ sql: `set local ${setting}` }))

export interface Query<Row> {
  readonly select: string
  /** A query with the parameters of `after`, and without an order. */
  readonly from: string
  /** Columns of `from` that no two rows share. */
  readonly order: string
  /** About the bytes of a row, from the columns of `from`. */
  readonly size: string
  /** The parameters for the rows after `last`, or for all rows. */
  readonly after: (last: Row | undefined) => ReadonlyArray<unknown>
}

/** Emits one page at a time. The server prepares the next one meanwhile. */
export const read = <Row>(
  send: Send,
  { after, from, order, select, size }: Query<Row>
): Stream.Stream<ReadonlyArray<Row>, Unavailable> =>
  Stream.paginate({ last: undefined as Row | undefined, limit: pageMax }, ({ last, limit }) => {
    const sql = `select ${select} from (
        select *, sum(${size}) over (order by ${order} rows between unbounded preceding and 1 preceding) as spent
        from (${from} order by ${order} limit ${limit}) t
      ) t where coalesce(spent, 0) < ${pageMaxBytes} order by ${order}`
    return send([{ sql, params: after(last) }]).pipe(
      Effect.timeoutOrElse({ duration: timeoutMs, orElse: () => Effect.fail(unavailable) }),
      Effect.map(([result]) => {
        const rows = result as ReadonlyArray<Row>
        const next = { last: rows.at(-1), limit: Math.min(pageMax, 2 * rows.length) }
        return rows.length === 0 ? [[], Option.none()] : [[rows], Option.some(next)]
      })
    )
  }).pipe(Stream.buffer({ capacity: 1 }))

export interface DocumentRow {
  readonly id: Uint8Array
  readonly rev: number
  readonly fingerprint: number
  readonly text: string
}

/** The documents of the collection with this number. */
export const documents = (send: Send, schema: string, number: number) =>
  read<DocumentRow>(send, {
    select: "id, rev::float8, fingerprint::float8, coalesce(exact, document::text) as text",
    from: `select * from ${schema}.stored where collection = ${number} and id > $1`,
    order: "id",
    size: "bytes",
    after: (last) => [last?.id ?? new Uint8Array()]
  })
