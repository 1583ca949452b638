/** A running job that has withdrawn itself, and another that waits behind it. */
import { Effect } from "effect"
import { Remind } from "../app/jobs.ts"
import { call, same, traceOf } from "./calls.ts"

export const write = Effect.andThen(call(Remind, undefined), traceOf("reminders", 1))

export const checkFinished = Effect.gen(function* () {
  same("the reminders", yield* traceOf("reminders", 3), [
    "begin withdrawn",
    "begin next",
    "end next"
  ])
})
