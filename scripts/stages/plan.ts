/**
 * Decides in which stage a test runs. Each test has exactly one.
 *
 *   first     `pnpm test-quick`: all tests of pure code, and in each other file the first test of each rule
 *   second    `pnpm test-long`: the other cases, seeds and sizes, and the tests marked @long
 *   repeats   `pnpm test-repeats`: the tests marked @repeat, which repeat another on a further seed or engine
 *
 * So the first stage grows with the rules, and not with the tests.
 */
export const stages = ["first", "second", "repeats"] as const
export type Stage = (typeof stages)[number]

/** The ids of SPEC.md in the name of a test. */
export const rulesIn = (name: string): ReadonlyArray<string> =>
  name.match(/(?<=\[)[A-Z]{2,3}\d+(?=\])/g) ?? []

/** These start no cloud, so all their tests together take seconds. */
const isPure = (file: string) => /^(packages\/(raft|store)|scripts)\/|\/pure\//.test(file)

/** A mark or an id in another spelling, which would put its test into another stage. */
const slip = /@(?!(long|repeat)\b)([Ll]ong|LONG|[Rr]epeat)\w*|\[[a-z]{2,3}\d+\]|\[[A-Z]{2,3}\d+,/

/** The stage of each test of a file. `file` is its path in the repository, and `names` are in the file's order. */
export const stagesOf = (file: string, names: ReadonlyArray<string>): ReadonlyArray<Stage> => {
  const proven = new Set<string>()
  return names.map((name) => {
    if (slip.test(name))
      throw new Error(`"${name}" has a slip; write @long, @repeat, and each rule as in [CL1] [CL2]`)
    if (name.includes("@repeat")) return "repeats"
    // Most machines lack the third-party data, so no rule may depend on it.
    if (name.includes("@long") || name.includes("DISTRI_DATA")) return "second"
    if (isPure(file)) return "first"
    const unproven = rulesIn(name).filter((rule) => !proven.has(rule))
    for (const rule of unproven) proven.add(rule)
    return unproven.length > 0 ? "first" : "second"
  })
}
