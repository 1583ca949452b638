/**
 * Defines the number types of a log: index, term and time. The brands exist at compile time only. A plain
 * number is accepted, but passing a term as an index is a type error.
 */

/** An optional brand: accepts plain numbers and rejects numbers with another brand. */
type BrandedNumber<Name extends string> = number & { readonly "~kind"?: Name }

/**
 * The position of an entry, from 1 to 2^53 - 1. Index 0 means "before the first entry".
 *
 * @category models
 */
export type LogIndex = BrandedNumber<"LogIndex">

/**
 * The number of an election. Each term has at most one leader (Raft §5.1); 0 is before all elections.
 *
 * @category models
 */
export type Term = BrandedNumber<"Term">

/**
 * Milliseconds since 1970 on the leader's clock. Never decreases along the log.
 *
 * @category models
 */
export type LogTime = BrandedNumber<"LogTime">
