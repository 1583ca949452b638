/** Builds the refusal of an invalid query, and validates the options that all kinds of query share. */
import type { InvalidQuery } from "../command/Refusal.ts"

/** An `InvalidQuery` as plain data, not as an instance of the error class. @category models */
export type QueryRefused = typeof InvalidQuery.Encoded

/** @category constructors */
export const invalidQuery = (path: string, issue: string): QueryRefused => ({
  _tag: "InvalidQuery",
  path,
  issue
})

/** Validates `skip` and `limit`. The defaults only make an absent option pass. @category predicates */
export const checkSkipAndLimit = (skip = 0, limit = 1): QueryRefused | undefined => {
  if (!Number.isSafeInteger(skip) || skip < 0)
    return invalidQuery("skip", "the number to skip must be an integer from 0")
  if (!Number.isInteger(limit) || limit < 1)
    return invalidQuery("limit", "the limit must be a positive integer")
  return undefined
}
