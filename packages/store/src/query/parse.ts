/** Parses the filter and the sort of a command. */
import type { OperationRefused } from "../command/Refusal.ts"
import * as Filter from "../filter/Filter.ts"
import type { Fields } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Sort from "./Sort.ts"

/**
 * Parses the filter of a command, and charges the cost to the `Work` budget. `language` defaults to the
 * latest.
 *
 * @category constructors
 */
export const parseFilter = (
  filter: Fields,
  language?: number
): Filter.Filter | Filter.FilterRefused => charged(Filter.parseIn(language, filter))

/** Like `parseFilter`, for a read outside the log. @category constructors */
export const parseReadFilter = (filter: Fields): Filter.Filter | Filter.FilterRefused =>
  charged(Filter.parse(filter))

const charged = (parsed: Filter.Filter | Filter.FilterRefused) => {
  if (parsed._tag === "Filter") Work.spend(Work.entryCost * parsed.text.length)
  return parsed
}

/** Parses the sort of a command. An invalid sort is refused as `InvalidCommand`. @category constructors */
export const parseSort = (
  sort: ReadonlyArray<readonly [string, Sort.Direction]> = [],
  filter?: Filter.Expression,
  language?: number
): Sort.Sort | OperationRefused => {
  const parsed = Sort.parse(sort, filter, language)
  return parsed._tag === "Sort" ? parsed : { ...parsed, _tag: "InvalidCommand" }
}
