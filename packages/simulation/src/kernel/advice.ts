/** Tells the user what to do about work that the simulator cannot run (SIM75). */
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import * as Context from "effect/Context"

export const mockAdvice = (names: string, verb = "Test"): string =>
  `${verb} an app that has a mock handler for ${names} in place of its Threads.layer`

/** The service whose request runs in `context`. */
export const serviceIn = (context: Context.Context<never> | undefined): string | undefined =>
  context && Context.get(context, CurrentRequest).service

/** For code that is not threaded. `services` is empty if that code is in no handler. */
export const threadsAdvice = (services: ReadonlySet<string>): string => {
  const subject = services.size === 0 ? "The program" : `The handler of ${[...services].join(", ")}`
  return `${subject} awaits native code or real I/O. Move native code, such as sharp or zlib, to a service that Threads.layer serves. Put real I/O behind an Effect service, and test with a mock of that service`
}
