/** Defines queries and their results: pages, cursors and plans. */
import * as Schema from "effect/Schema"
import { FilterSchema, SortSchema } from "../command/Command.ts"
import type { Stored } from "../state/State.ts"
import type { LogIndex } from "../value/LogIndex.ts"
import type { Fields, Value } from "../value/Value.ts"

/**
 * - `filter`: by default, all documents match.
 * - `sort`: up to eight paths, each `1` (ascending) or `-1`. `_id` breaks ties, in the direction of the
 *   last path. The default is by `_id`.
 * - `projection`: paths to include or to exclude. `_id` is always included.
 *
 * @category schemas
 */
export const Query = Schema.Struct({
  collection: Schema.String,
  filter: Schema.optionalKey(FilterSchema),
  sort: Schema.optionalKey(SortSchema),
  projection: Schema.optionalKey(
    Schema.Union([
      Schema.Struct({ include: Schema.Array(Schema.String) }),
      Schema.Struct({ exclude: Schema.Array(Schema.String) })
    ])
  )
})
/** @category models */
export type Query = typeof Query.Type

/**
 * Where a page ended: the sort values and id of its last document (keyset pagination). Unlike with an
 * offset, writes between two pages cannot cause other documents to be repeated or skipped.
 *
 * @category models
 */
export interface Position {
  readonly values: ReadonlyArray<Value>
  readonly id: string
}

/** A decoded cursor: a position, and the collection and query that it belongs to. @category models */
export interface DecodedCursor {
  /** The log index of the collection's creation, which distinguishes it from a dropped one of that name. */
  readonly uid: LogIndex
  /** A hash of the collection's name, the sort, filter and projection. */
  readonly query: number
  readonly position: Position
}

/** @category models */
export interface Page {
  /** The documents, projected, each with its revision: the log index of its last change. */
  readonly found: ReadonlyArray<{ readonly document: Fields; readonly rev: LogIndex }>
  /** Absent on the last page. */
  readonly next?: DecodedCursor
}

/**
 * Describes how a query is executed: by id (`Primary`), by a secondary `Index`, by a full `Scan`, or not at
 * all, because `Nothing` can match.
 *
 * - `index`: the name of the index, or `_id` for `Primary`. Absent for `Scan` and `Nothing`.
 * - `bounds`: a readable description of each key range that is scanned.
 * - `sorted`: whether the scan is already in sort order.
 *
 * @category models
 */
export const Plan = Schema.Struct({
  _tag: Schema.Literals(["Primary", "Index", "Scan", "Nothing"]),
  index: Schema.optionalKey(Schema.String),
  bounds: Schema.Array(Schema.String),
  sorted: Schema.Boolean
})
/** @category models */
export type Plan = typeof Plan.Type

/** A plan, with the numbers of documents scanned and matched. @category models */
export const Explained = Schema.Struct({
  ...Plan.fields,
  scanned: Schema.Natural,
  matched: Schema.Natural
})
/** @category models */
export type Explained = typeof Explained.Type

/** @category models */
export type { Stored }
