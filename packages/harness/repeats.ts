/** Tells a check from its repeats on a further release, runtime, engine or seed, which CI leaves out. */

/** Whether this script has the flag `--all`. */
export const withRepeats = process.argv.includes("--all")

/** Its other arguments. */
export const named = process.argv.slice(2).filter((argument) => argument !== "--all")

/**
 * The mark for the name of a slow test that is one of several seeds. CI runs the first, and
 * `pnpm test-release --all` the others too. With `RUNS`, none is left out.
 */
export const markOfSeed = (index: number) =>
  index === 0 || process.env["RUNS"] !== undefined ? "@long" : "@long @repeat"
