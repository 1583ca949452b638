/** Retries work on the database for as long as the log is unavailable, or a move holds its writes. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Hold from "@distri/store/apply/hold"
import { isLogFault } from "@distri/log/leaderTask"

export const throughOutages = <A, E extends { readonly _tag: string }, R>(
  work: Effect.Effect<A, E, R>
) =>
  Effect.retry(work, {
    while: (error: E) => isLogFault(error) || Object(error).path === Hold.refusal.path,
    schedule: Schedule.spaced("100 millis")
  }) as Effect.Effect<A, E, R>
