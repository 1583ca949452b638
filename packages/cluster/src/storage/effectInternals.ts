/**
 * What this package uses of Effect beyond its public API: the names under which Effect stores work, and the state of a
 * scope. The names are in stored data, so they must not follow a change in Effect. `effectProbes.ts` detects one (OP4).
 */
import * as Context from "effect/Context"
import * as Scope from "effect/Scope"

/** To Effect, a run is an entity of the type `Workflow/NAME`. */
export const workflowPrefix = "Workflow/"
export const cronPrefix = "ClusterCron/"
/** Effect names the activity of a short sleep, and the deferred of a long one, with this. */
export const sleepPrefix = "DurableClock/"
/** `Activity.retry` reads the time in an activity with this prefix. */
export const retryPrefix = "Activity.retry/"

/** The deferred that gets the result of a job of a `DurableQueue` has this. */
export const jobPrefix = "DurableQueue/"

/** The deferred that cancels a run. */
export const interruptSignal = "Workflow/InterruptSignal"
/** `DurableDeferred.raceAll` stores its outcome in a deferred with this prefix. */
export const racePrefix = "raceAll/"

/** Whether the deferred is that of a sleep, a job or a race, and so no signal of the program. */
export const isEffectsDeferred = (name: string): boolean =>
  [sleepPrefix, jobPrefix, racePrefix].some((prefix) => name.startsWith(prefix))

/** The durable sleeps of an old run (`runImport`) are requests to the entity of this type that has the run's id. */
export const timerType = "Workflow/-/DurableClock"
/** The field of an old run's payload that names its first parent. */
export const parentKey = "~effect/cluster/ClusterWorkflowEngine/payloadParentKey"

/** `HttpClient.TracerDisabledWhen`, without loading that module. A client calls it before each request, unless tracing is off. */
export const OnHttpRequest = Context.Reference<(request: unknown) => boolean>(
  "effect/http/HttpClient/TracerDisabledWhen",
  { defaultValue: () => () => false }
)

export const isClosed = (scope: Scope.Scope | undefined): boolean => scope?.state._tag === "Closed"

export const hasFinalizers = (scope: Scope.Scope): boolean => scope.state._tag === "Open"

/** Removes the finalizers of `scope`, and returns them in the order in which they were added. */
export const takeFinalizers = (scope: Scope.Scope) => {
  const { state } = scope
  if (state._tag !== "Open") return undefined
  scope.state = Scope.makeUnsafe().state
  return state.finalizer ? [state.finalizer] : [...state.finalizers!.values()]
}
