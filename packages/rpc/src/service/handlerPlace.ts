/** Remembers where a service got its handler, for the error of a result that does not fit (FN47). */
import { callSitesOf, placeOf } from "../base/callSites.ts"
import type { Any } from "./Service.ts"
import { optionsOf } from "./serviceOptions.ts"

/** By the options of a service, since a group with middleware makes copies of the service itself. */
const traces = new WeakMap<object, Error>()

/** Only `toLayer` itself may call this, because the frames are counted. */
export const noteHandler = (service: Any): void => void traces.set(optionsOf(service), new Error())

/** An error whose only frame is the handler. Its own frames would all be those of Distri and Effect. */
export const errorAtHandler = (service: Any, message: string): Error => {
  const trace = traces.get(optionsOf(service))
  const site = trace && callSitesOf(trace)[2]
  const frame = site?.file ? `\n    at ${placeOf(site)}:${site.column}` : ""
  return Object.assign(new Error(message), { stack: `Error: ${message}${frame}` })
}
