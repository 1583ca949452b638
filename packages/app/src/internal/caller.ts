/** Where the program calls `App.make`. Its page is beside that file, and its slips are reported at that line. */
import { dirname, isAbsolute, relative } from "node:path"
import { fileURLToPath } from "node:url"

export interface Caller {
  readonly folder: string
  /** An error whose stack is only the caller's line, since the message says what to do. */
  readonly refusal: (issue: string) => TypeError
  /** Turns a `TypeError` of `run` into a `refusal`. */
  readonly blame: <A>(run: () => A) => A
}

/** The first frame, without the query that `distri dev` gives to a module. */
const frame = /^\s+at (?:[^(\n]*\()?(.+?)(?:\?[^:\n]*)?:(\d+):\d+\)?$/m

export const callerOf = (callee: (...args: Array<never>) => unknown): Caller => {
  const trace: { stack?: string } = {}
  Error.captureStackTrace(trace, callee)
  const [, location = "", line] = frame.exec(trace.stack ?? "") ?? []
  const file = location.startsWith("file:") ? fileURLToPath(location) : location
  const isKnown = isAbsolute(file)
  const refusal = (issue: string) => {
    const error = new TypeError(issue)
    const place = isKnown ? `\n    at App.make (${relative(".", file)}:${line})` : ""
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
