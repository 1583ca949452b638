/** Puts work that is no call into the account of its node's thread (FA6, FA9). Without a node, these do nothing. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { background, CurrentTimeshare, Task } from "./task.ts"

/**
 * From its next wait on, this fiber's time stands in the account as the background work `name`. Call the result
 * before each piece of that work, which may be for another user than the last.
 */
export const chargeFiber = (name: string): Effect.Effect<() => void> =>
  Effect.withFiber((fiber) => {
    const task = new Task(background, name)
    Context.getOrUndefined(fiber.context, CurrentTimeshare)?.follow(fiber, task)
    return Effect.succeed(() => void task.actAs(undefined))
  })

/** Runs `effect` as a call of `party` to the service `name` would run: in its turn, and charged to both. */
export const chargeTo = <A, E, R>(party: string, name: string, effect: Effect.Effect<A, E, R>) =>
  Effect.withFiber(({ context }): Effect.Effect<A, E, R> => {
    const timeshare = Context.getOrUndefined(context, CurrentTimeshare)
    if (timeshare === undefined) return effect
    const task = new Task(party, name)
    timeshare.ask(party)
    const running = timeshare.within(task, effect as Effect.Effect<A, E>)
    return Effect.andThen(timeshare.turnOf(task) ?? Effect.void, running)
  })
