/** Classifies the asynchronous resources that `node:async_hooks` reports. */
import asyncHooks from "node:async_hooks"
import type { AnyFunction } from "./replace.ts"

const fileRequests = new Set(["FSREQCALLBACK", "FSREQPROMISE", "FILEHANDLECLOSEREQ"])
const schedulingTypes = new Set(["Timeout", "Immediate", "TickObject", "Microtask"])

/** I/O that may never end, or whose result depends on another program. */
export const unsupportedWork: ReadonlyMap<string, string> = new Map([
  ["PROCESSWRAP", "a child process"],
  ["TCPCONNECTWRAP", "a socket"],
  ["PIPECONNECTWRAP", "a socket"],
  ["UDPWRAP", "a socket"],
  ["GETADDRINFOREQWRAP", "a DNS lookup"],
  ["QUERYWRAP", "a DNS lookup"]
])

/**
 * Calls `onStart` whenever `resource` starts native work that ends with one callback. Such work may prove to be
 * synchronous, which `isAsync` tells once the current task has ended.
 */
export const watchNativeWork = (
  type: string,
  resource: object,
  onStart: (isAsync: () => boolean) => void
): void => {
  if (type === "ZLIB") {
    // The handle lives as long as its stream, and each write is a piece of work.
    const handle = resource as { write: AnyFunction }
    const { write } = handle
    handle.write = (...args) => {
      onStart(() => true)
      return write.apply(handle, args)
    }
  } else if (fileRequests.has(type) || isOfAddon(type, resource)) onStart(() => true)
  // A job of `node:crypto`.
  else if (type.endsWith("REQUEST")) onStart(() => "ondone" in resource)
}

/** An addon chooses its own type names. */
const isOfAddon = (type: string, resource: object) =>
  !(type in asyncHooks.asyncWrapProviders) &&
  !schedulingTypes.has(type) &&
  !(resource instanceof asyncHooks.AsyncResource)

/** The module loaders of Node.js, and of Vite, through which Vitest imports. */
const loaderFile =
  /^node:internal\/modules\/esm\/|[\\/]vite[\\/].*module-runner|[\\/]vite-node[\\/]/

/** Whether a module loader is among the `depth` callers of `callee`. No hook reports a dynamic `import()`. */
export const isCalledByLoader = (callee: AnyFunction, depth: number): boolean => {
  const { prepareStackTrace, stackTraceLimit } = Error
  Error.stackTraceLimit = depth
  Error.prepareStackTrace = (_, sites) =>
    sites.some((site) => !site.isAsync() && loaderFile.test(site.getFileName() ?? ""))
  const trace: { stack?: unknown } = {}
  Error.captureStackTrace(trace, callee)
  const isFound = trace.stack === true
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return isFound
}
