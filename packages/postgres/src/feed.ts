/** Asks the functions `since` and `history` (`sql/tables.ts`) what has happened, and decodes their rows. */
import * as Effect from "effect/Effect"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { Head, Update } from "./follower.ts"
import { toStored } from "./sql/rows.ts"
import type { Rows, Statement } from "./sql/statements.ts"
import type { Server } from "./server/server.ts"
import { type Gap, gapAround } from "./sql/eras.ts"

/** A node that is behind by more than `maxBytes` of changes skips them. */
export const statement = ({ log, schema }: Server, known: Head, maxBytes: number): Statement => ({
  sql: `select * from ${schema}.since_2($1, $2, $3, $4::int)`,
  params: [log, BigInt(known.version), known.stamp, Math.floor(maxBytes)]
})

/** A row of `changes`. In the rows for the commit and the catalog, `after` is their JSON. */
export interface Row {
  readonly kind: "head" | "skipped" | "whole" | "lost" | "catalog" | Change["kind"] | "dropped"
  readonly version: LogIndex
  readonly op: number
  readonly name: string
  readonly uid: LogIndex
  readonly before_rev: number
  readonly before: string | null
  readonly after: string | null
}

/** `state`: at the commit that the node knew. Undefined if the server no longer has that commit. */
export const toUpdate = (result: Rows, state: State): Update | undefined => {
  const [first, ...rows] = result as unknown as ReadonlyArray<Row>
  const gaps: ReadonlyArray<Gap> = JSON.parse(first!.before ?? "[]")
  if (first!.kind === "lost" || gapAround(gaps, state.index) !== undefined) return undefined
  const { time_ms: time, ...head } = JSON.parse(first!.after!)
  const catalog = rows
    .filter(({ kind }) => kind === "catalog")
    .map(({ after, name, version }) => ({
      version,
      name,
      described: after === null ? undefined : JSON.parse(after)
    }))
  const described = new Map(catalog.map((row) => [row.name, row.described]))
  const expiresOf = (name: string): string | undefined =>
    (described.get(name) ?? Tree.get(state.collections, name))?.options.expires
  const changes = rows.slice(catalog.length).map((row) => toChange(row, expiresOf(row.name)))
  return {
    head: { ...head, time },
    catalog,
    gaps,
    isWhole: first!.kind === "whole",
    changes: first!.kind === "head" ? changes : undefined
  }
}

/** `expires` is the option of the collection. */
const toChange = (row: Row, expires?: string): Change | Dropped => {
  const { kind, name: collection, op, uid, version: index } = row
  if (kind === "dropped") return { index, op, collection, uid, kind }
  const before = row.before === null ? undefined : toStored(row.before, row.before_rev, expires)
  const after = row.after === null ? undefined : toStored(row.after, index, expires)
  const { _id: id } = (after ?? before)!.document
  const change = { index, op, collection, uid, id, kind: kind as Change["kind"] }
  return { ...change, ...(before && { before }), ...(after && { after }) }
}

/** The versions that one call of `history` covers, so that it passes few changes of other collections. */
const versionsMax = 5000

export const history =
  ({ query, schema }: Server, gaps: ReadonlyArray<Gap>): ExternalDocuments["history"] =>
  (collection, from, until, max) => {
    const end = from.index + versionsMax
    const through = Math.min(until, gapAround(gaps, end)?.version ?? end) as LogIndex
    const statement = {
      sql: `select * from ${schema}.history_2($1, $2, $3::int, $4, $5::int)`,
      params: [collection, BigInt(from.index), from.op, BigInt(through), max]
    }
    return Effect.map(query(statement), (result) => {
      const rows = result as unknown as ReadonlyArray<Row>
      const { kind, version } = rows.at(-1)!
      if (kind === "lost") return { _tag: "Pruned", oldest: version }
      const changes = rows.slice(0, -1).map((row) => toChange(row))
      return { _tag: "Changes", changes, through, isCut: kind === "skipped" }
    })
  }
