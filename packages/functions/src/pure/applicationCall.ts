/** Decides from a stack trace whether the application called a global such as `Date.now` for its own use (FN64). */
import type { CallSite } from "@distri/rpc/base/callSites"

export interface ApplicationCall {
  /** The innermost frame in the application's source. */
  readonly site: CallSite
  /** The package that made the call for the application. */
  readonly library: string | undefined
}

/** The methods of loggers, tracers and spans, as V8 names their frames: `Object.log`, or `write [as log]`. */
const telemetryMethod = /(^|[. ])(log|span|end|event|attribute)\]?$/
const telemetryPackage =
  /^(pino|winston|bunyan|consola|debug|log4js|loglevel|tslog|dd-trace|prom-client|@(opentelemetry|sentry|logtape)\/.*)$/
/** The modules of Effect whose functions read the time or random numbers for their caller. */
const effectHelper = /\/(dateTime|Cron|SecureRandom)\.[jt]s$/

/**
 * `sites` starts in the Distri file that took the trace. Returns nothing if the call came from Distri, from the runtime
 * of Effect or Node.js, or from logging or tracing.
 */
export const findApplicationCall = (
  sites: ReadonlyArray<CallSite>
): ApplicationCall | undefined => {
  const ownFile = sites[0]?.file ?? ""
  // In a bundle, no path tells Distri's frames from the application's.
  if (!isDistri(ownFile, ownFile)) return undefined
  const callers = sites.filter(({ file }) => file !== undefined && file !== ownFile)
  // The frames below Effect's runtime belong to whatever resumed this fiber.
  const runtimeAt = callers.findIndex(isEffectRuntime)
  const step = runtimeAt < 0 ? callers : callers.slice(0, runtimeAt)
  if (step.some(isTelemetry)) return undefined
  let library: string | undefined
  for (const site of step) {
    const file = site.file!
    if (/^node:(internal\/)?crypto/.test(file)) continue
    if (file.startsWith("node:") || isDistri(file, ownFile)) return undefined
    const name = packageOf(file)
    if (name === undefined) return { site, library }
    library = name
  }
  return undefined
}

const packageOf = (file = ""): string | undefined =>
  /.*node_modules\/((@[^/]+\/)?[^/]+)/.exec(file)?.[1]

const isEffectRuntime = ({ file = "" }: CallSite) =>
  packageOf(file) === "effect" && !effectHelper.test(file)

const isTelemetry = ({ file, name }: CallSite) =>
  telemetryMethod.test(name) || telemetryPackage.test(packageOf(file) ?? "")

/** In a linked checkout, Distri's packages are the siblings of this one, outside `node_modules`. */
const isDistri = (file: string, ownFile: string): boolean => {
  if (/^(distri$|@distri\/)/.test(packageOf(file) ?? "")) return true
  const packages = /^(.*\/)functions\/src\//.exec(ownFile)?.[1]
  return (
    packages !== undefined &&
    file.startsWith(packages) &&
    /^[^/]+\/src\//.test(file.slice(packages.length))
  )
}
