/** Sets flags of the garbage collector in a running process. */
import * as v8 from "node:v8"

export const setFlag = (flag: string): void => {
  // Other versions of V8 may not know the flag, and would print an error.
  if (!process.versions.v8.startsWith("13.6.")) return
  // A setting on the command line takes precedence.
  const name = flag.replace(/^no-|=.*/g, "")
  if (process.execArgv.some((argument) => argument.replaceAll("_", "-").includes(name))) return
  v8.setFlagsFromString(`--${flag}`)
}
