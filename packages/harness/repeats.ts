/** Tells a check from its repeats on a further release, runtime, engine or seed, which CI leaves out. */

/** Whether this script has the flag `--all`. */
export const withRepeats = process.argv.includes("--all")

/** Its other arguments. */
export const named = process.argv.slice(2).filter((argument) => argument !== "--all")
