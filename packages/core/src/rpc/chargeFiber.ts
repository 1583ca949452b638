import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { background, CurrentTimeshare, Task } from "./internal/task.ts"

/** From its next wait on, this fiber's time stands in the account of its node as the background work `name` (FA6). */
export const chargeFiber = (name: string): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const timeshare = Context.getOrUndefined(fiber.context, CurrentTimeshare)
    timeshare?.follow(fiber, new Task(background, name))
    return Effect.void
  })
