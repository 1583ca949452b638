/** The element type of a history: one client call, with its time interval and outcome. */
import type { Outcome } from "./Model.ts"

/**
 * One call of a client, as seen from outside. Any effect occurs at one instant in [`called`, `returned`].
 *
 * If the system deduplicates a request's retries (by session and sequence number), they are *one* operation,
 * from the first call to the last reply.
 *
 * **Gotchas**: if one operation returns at the instant at which another is called, they count as concurrent,
 * even if they belong to one client. Where times are coarse, record with `History`, which numbers calls and
 * returns instead.
 *
 * @category models
 */
export interface Operation<Input, Output> {
  /** A client runs one operation at a time: it calls again only after a return, or after giving up. */
  readonly client: string
  readonly input: Input
  /** The time of the call. */
  readonly called: number
  /** The time of the return. Infinity if the client gave up: the call may take effect later, or never. */
  readonly returned: number
  /** Undefined if the client received no result. */
  readonly outcome: Outcome<Output> | undefined
}
