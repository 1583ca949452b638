/**
 * The mark for the name of a slow test that is one of several seeds. CI runs the first, and
 * `pnpm test-release --all` the others too. With `RUNS`, none is left out.
 */
export const markOfSeed = (index: number) =>
  index === 0 || process.env["RUNS"] !== undefined ? "@long" : "@long @repeat"
