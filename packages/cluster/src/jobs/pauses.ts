/** Pauses and resumes a queue or a group, with the commit of a mutation (WF99). */
import { DbRead } from "@distri/functions/DbRead"
import { DbWrite } from "@distri/functions/DbWrite"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Controls, pauseIdOf, pauseOf, scopeOf } from "./controls.ts"

const refuse = (issue: string) => Effect.die(new Error(issue))

export const setPaused = Effect.fnUntraced(function* (
  name: string,
  group: string | undefined,
  isWanted: boolean
) {
  const write = Context.getOrUndefined(yield* Effect.context<never>(), DbWrite)
  if (write === undefined)
    return yield* refuse(
      `only a mutation can pause or resume the queue ${name}; do that there, in an event consumer, or in a block of transact`
    )
  if ((yield* isPaused(name, group)) === isWanted) return false
  const pause = pauseOf(name, group)
  const resume = { _tag: "DeleteDocument", collection: pause.collection, id: pause.id } as const
  yield* Effect.orDie(write(Controls, isWanted ? pause : resume))
  return true
})

export const isPaused = Effect.fnUntraced(function* (name: string, group: string | undefined) {
  const reader = Context.getOrUndefined(yield* Effect.context<never>(), DbRead)
  if (reader === undefined)
    return yield* refuse(
      `only a query or a mutation can tell whether the queue ${name} is paused; in background work, use read(...)`
    )
  return (yield* reader.get(Controls, pauseIdOf(scopeOf(name, group)))) !== undefined
})
