/** The requests to the function `read` (`sql/read.ts`), and their answers. */
import type { KeyRange } from "@distri/store/state/KeyRange"
import { afterAllKeys, array, encodeKey, forJsonb } from "./sql/rows.ts"
import type { Rows, Statement } from "./sql/statements.ts"
import { Kind, Part } from "./sql/read.ts"
import * as Vectors from "./sql/vectors.ts"

export interface Request {
  readonly kind: (typeof Kind)[keyof typeof Kind]
  readonly collection: number
  readonly index: number
  /** For one document, `from` is its id. */
  readonly range: KeyRange
  readonly limit: number
  readonly version: number
  readonly seen: number
  /** For vectors: the segments of their path. */
  readonly path?: ReadonlyArray<string>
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
  readonly vectors?: PackedVectors | undefined
}

/** `sql/vectors.ts` describes the values. They are null if the page is empty, and `last` if no other follows. */
export type PackedVectors = Record<keyof typeof Vectors.VectorPart, Uint8Array | null>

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
  const read = `select * from ${schema}.read_2($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)`
  // A request for vectors gets its undo rows from a page of no entries.
  const params = [
    BigInt(known.version),
    known.stamp,
    column("int4", (request) => (isForVectors(request) ? Kind.page : request.kind)),
    column("int4", ({ collection }) => collection),
    column("int4", ({ index }) => index),
    column("bytea", ({ range }) => encodeKey(range.from)),
    column("bytea", ({ range }) => (range.to === undefined ? afterAllKeys : encodeKey(range.to))),
    column("int4", (request) => (isForVectors(request) ? 0 : request.limit)),
    column("float8", ({ version }) => version),
    column("float8", ({ seen }) => seen)
  ]
  if (!requests.some(isForVectors)) return { sql: read, params }
  return {
    sql: `${read} union all ${Vectors.query(schema)}`,
    params: [
      ...params,
      column("int4", ({ kind }) => kind),
      column("int4", ({ limit }) => limit),
      column("text", ({ path = [] }) => forJsonb(JSON.stringify(path))[0])
    ]
  }
}

const isForVectors = ({ kind }: Request) => kind === Kind.vectors

export const bytesOfVectors = (vectors: PackedVectors | undefined): number =>
  (vectors?.rows?.length ?? 0) + (vectors?.ids?.length ?? 0)

const bytesOfRows = (rows: ReadonlyArray<Row>) =>
  rows.reduce((sum, { document }) => sum + 200 + (document?.length ?? 0), 0)

/** About the memory of their answers, before those are decoded. */
export const bytesOf = (requests: ReadonlyArray<Request>): number =>
  requests.reduce(
    (sum, { answer }) =>
      sum +
      (answer
        ? bytesOfRows(answer.rows) +
          bytesOfRows(answer.undo) +
          bytesOfRows([answer.end]) +
          bytesOfVectors(answer.vectors)
        : 0),
    0
  )

const noRows: ReadonlyArray<Row> = []

/** Returns the rows of `read`, and the vectors by the number of their request. */
const splitOffVectors = (requests: ReadonlyArray<Request>, all: ReadonlyArray<Row>) => {
  if (!requests.some(isForVectors)) return [all, undefined] as const
  const vectorsOf = new Map<number, PackedVectors>()
  for (const [name, part] of Object.entries(Vectors.VectorPart))
    for (const { key, n } of all.filter((row) => row.part === part))
      vectorsOf.set(n, { ...vectorsOf.get(n)!, [name]: key })
  return [all.filter(({ part }) => part <= Part.gone), vectorsOf] as const
}

/** Gives the requests their answers, unless the server has lost commits. Some may stay without one. */
export const deliver = (requests: ReadonlyArray<Request>, result: Rows): Receipt => {
  const [[first, ...rest], vectorsOf] = splitOffVectors(
    requests,
    result as unknown as ReadonlyArray<Row>
  )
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
      const vectors = vectorsOf?.get(row.n)
      bytes += bytesOfVectors(vectors)
      request.answer = { rows, undo: undoOf.get(row.bytes) ?? noRows, end: row, head, vectors }
      rows = []
    }
  }
  return { head, log: log!, hasLost, gone, bytes }
}
