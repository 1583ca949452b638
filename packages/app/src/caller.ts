/** Where the program calls `App.make`. Its page is beside that file, and its slips are reported at that line. */
import { callSitesOf, pathOf } from "@distri/rpc/base/callSites"
import { dirname, isAbsolute } from "node:path"

export interface Caller {
  readonly folder: string
  /** An error whose stack is only the caller's line, since the message says what to do. */
  readonly refusal: (issue: string) => TypeError
  /** Turns a `TypeError` of `run` into a `refusal`. */
  readonly blame: <A>(run: () => A) => A
}

export const callerOf = (callee: (...args: Array<never>) => unknown): Caller => {
  const trace = new Error()
  Error.captureStackTrace(trace, callee)
  const [site] = callSitesOf(trace)
  const file = pathOf(site?.file ?? "")
  const isKnown = isAbsolute(file)
  const refusal = (issue: string) => {
    const error = new TypeError(issue)
    const place = isKnown ? `\n    at App.make (${file}:${site!.line}:${site!.column})` : ""
    return Object.assign(error, { stack: `TypeError: ${issue}${place}` })
  }
  return {
    folder: isKnown ? dirname(file) : ".",
    refusal,
    blame: (run) => {
      try {
        return run()
      } catch (error) {
        throw error instanceof TypeError ? refusal(error.message) : error
      }
    }
  }
}
