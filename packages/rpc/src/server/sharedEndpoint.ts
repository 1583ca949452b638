/** Runs each request of an endpoint as a task of the node's thread, which starts in its turn (`timeshare.ts`). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Endpoint } from "./Endpoint.ts"
import { background, CurrentTimeshare, partyOfCaller, setTask, Task } from "../admission/task.ts"

/** A peer shares nothing. */
export const shared = (endpoint: Endpoint, context: Context.Context<never>): Endpoint => {
  const timeshare = Context.getOrUndefined(context, CurrentTimeshare)
  if (timeshare === undefined) return endpoint
  const { name, options, streamKind } = endpoint
  // The others keep the cloud going, or mostly wait. The direct writes of a session keep their order.
  const takesTurns = !options.always && !options.waits && streamKind === undefined
  const mayStartLate = takesTurns && options.access !== "database"
  // Once it has begun, a mutation may hold keys that others wait for.
  const restsOnlyAtStart = options.kind === "mutation"

  const start: Endpoint["start"] = (target, body, request, identity, onEnd, stream, span) => {
    const party = options.always ? background : (request.party ?? partyOfCaller(identity))
    const task = new Task(party, name)
    setTask(request, task)
    const nowMs = timeshare.nowMs()
    if (takesTurns) timeshare.ask(party, nowMs)
    let turn = mayStartLate && party !== background ? timeshare.turnOf(task, nowMs) : undefined
    if (restsOnlyAtStart) {
      if (turn === undefined) task.mayRest = false
      else turn = Effect.map(turn, () => void (task.mayRest = false))
    }
    const begin = () => endpoint.start(target, body, request, identity, onEnd, stream, span, turn)
    const fiber = timeshare.run(task, begin, /* isChosen */ false, nowMs)
    if (fiber !== undefined) timeshare.follow(fiber, task)
    return fiber
  }
  return { ...endpoint, start }
}
