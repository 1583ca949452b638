/** The requests to the function `read` (`sql/read.ts`), and their answers. */
import type { KeyRange } from "@distri/store/state/KeyRange"
import { afterAllKeys, array, encodeKey } from "./rows.ts"
import type { Rows, Statement } from "./server.ts"
import { Kind, Part } from "./sql/read.ts"

export interface Request {
  readonly kind: (typeof Kind)[keyof typeof Kind]
  readonly collection: number
  readonly index: number
  /** For one document, `from` is its id. */
  readonly range: KeyRange
  readonly limit: number
  readonly version: number
  readonly seen: number
  answer?: Answer
  /** What `table.ts` has made of the answer. */
  decoded?: unknown
}

export interface Row {
  readonly n: number
  readonly part: number
  readonly key: Uint8Array | null
  readonly rev: number
  readonly bytes: number
  readonly fingerprint: number | null
  readonly document: string | null
}

export interface Answer {
  readonly rows: ReadonlyArray<Row>
  /** Requests may share this array. */
  readonly undo: ReadonlyArray<Row>
  /** For one document, its only row. */
  readonly end: Row
  /** The server's last version. */
  readonly head: number
}

/** What the server says of itself with each answer. */
export interface Receipt {
  readonly head: number
  readonly log: string
  /** Whether it lacks the commit that the node knows. */
  readonly hasLost: boolean
  /** Whether a version could no longer be read. */
  readonly gone: ReadonlySet<Request>
  /** Of the documents. */
  readonly bytes: number
}

/** The version to read at while holding the write lock. */
export const latest = Number.MAX_SAFE_INTEGER

export const statement = (
  schema: string,
  known: { readonly version: number; readonly stamp: string },
  requests: ReadonlyArray<Request>
): Statement => {
  const column = (type: Parameters<typeof array>[0], of: (request: Request) => unknown) =>
    array(type, requests.map(of))
  return {
    sql: `select * from ${schema}.read_2($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)`,
    params: [
      BigInt(known.version),
      known.stamp,
      column("int4", ({ kind }) => kind),
      column("int4", ({ collection }) => collection),
      column("int4", ({ index }) => index),
      column("bytea", ({ range }) => encodeKey(range.from)),
      column("bytea", ({ range }) => (range.to === undefined ? afterAllKeys : encodeKey(range.to))),
      column("int4", ({ limit }) => limit),
      column("float8", ({ version }) => version),
      column("float8", ({ seen }) => seen)
    ]
  }
}

const bytesOfRows = (rows: ReadonlyArray<Row>) =>
  rows.reduce((sum, { document }) => sum + 200 + (document?.length ?? 0), 0)

/** About the memory of their answers, before those are decoded. */
export const bytesOf = (requests: ReadonlyArray<Request>): number =>
  requests.reduce(
    (sum, { answer }) =>
      sum +
      (answer
        ? bytesOfRows(answer.rows) + bytesOfRows(answer.undo) + bytesOfRows([answer.end])
        : 0),
    0
  )

const noRows: ReadonlyArray<Row> = []

/** Gives the requests their answers, unless the server has lost commits. Some may stay without one. */
export const deliver = (requests: ReadonlyArray<Request>, result: Rows): Receipt => {
  const [first, ...rest] = result as unknown as ReadonlyArray<Row>
  const { document: log, part, rev: head } = first!
  const hasLost = part === Part.gone
  const gone = new Set<Request>()
  const undoOf = new Map<number, Array<Row>>()
  let rows: Array<Row> = []
  let bytes = 0
  for (const row of hasLost ? noRows : rest) {
    const request = requests[row.n - 1]!
    bytes += row.document?.length ?? 0
    if (row.part === Part.gone) gone.add(request)
    else if (request.kind === Kind.document)
      request.answer = { rows: noRows, undo: noRows, end: row, head }
    else if (row.part === Part.row) rows.push(row)
    else if (row.part === Part.undo) {
      if (!undoOf.get(row.n)?.push(row)) undoOf.set(row.n, [row])
    } else {
      request.answer = { rows, undo: undoOf.get(row.bytes) ?? noRows, end: row, head }
      rows = []
    }
  }
  return { head, log: log!, hasLost, gone, bytes }
}
