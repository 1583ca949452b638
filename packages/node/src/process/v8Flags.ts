/**
 * Sets flags of the garbage collector in a running process. No other file may (LI37).
 *
 * Flags belong to the whole process, and V8 expects them never to change, so a change can abort it. `Flag` lists the
 * changes that are safe beside other threads, according to the source of V8 13.6. Check each before you add a version.
 */
import * as v8 from "node:v8"

type Flag =
  // V8 tests this flag and then asserts it, so it must never be turned off again.
  | "predictable"
  // V8 aborts if this is lowered during a second collection of the memory reducer.
  | "memory-reducer-gc-count=1"
  // V8 keeps stale feedback while pretenuring is off, so it must never be turned on again.
  | "no-allocation-site-pretenuring"
  | "external-memory-accounted-in-global-limit"
  | "optimize-for-size"
  | `heap-growing-percent=${number}`
  | `${"" | "no-"}${"memory-reducer-favors-memory" | "expose-gc"}`

interface Runtime {
  readonly execArgv: ReadonlyArray<string>
  readonly versions: { readonly v8: string }
}

/** Only on Node.js 24, and only if the command line does not have the flag. Bun imitates the V8 version of Node.js. */
export const maySet = (flag: Flag, { execArgv, versions }: Runtime = process): boolean =>
  /^13\.6\..*-node\./.test(versions.v8) &&
  !("bun" in versions) &&
  !execArgv.some((argument) => argument.startsWith("-") && nameOf(argument) === nameOf(flag))

export const setFlag = (flag: Flag): void => {
  if (maySet(flag)) v8.setFlagsFromString(`--${flag}`)
}

const nameOf = (flag: string) => flag.replaceAll("_", "-").replaceAll(/^-*(no-?)?|=.*/g, "")
