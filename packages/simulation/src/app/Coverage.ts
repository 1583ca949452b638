/** Counts how the calls of each service ended. A service that never succeeded has hardly been tested. */

/** By service, and then by `"succeeded"` or the name of an error. Plain data, so that threads can send it. */
export type Coverage = Readonly<Record<string, Readonly<Record<string, number>>>>

export const succeeded = "succeeded"

export const empty: Coverage = {}

export const merge = (a: Coverage, b: Coverage): Coverage => {
  const sum = { ...a }
  for (const [service, endings] of Object.entries(b)) {
    const counts = { ...sum[service] }
    for (const [ending, count] of Object.entries(endings))
      counts[ending] = (counts[ending] ?? 0) + count
    sum[service] = counts
  }
  return sum
}

export const ofCall = (
  service: string,
  failure: { readonly error: unknown } | undefined
): Coverage => ({
  [service]: { [failure === undefined ? succeeded : nameOf(failure.error)]: 1 }
})

const nameOf = (error: unknown): string =>
  typeof error === "string" ? error.slice(0, 40) : (Object(error)._tag ?? "an error")

export const neverSucceeded = (coverage: Coverage): ReadonlyArray<string> =>
  Object.keys(coverage).filter((service) => !coverage[service]![succeeded])

export const describe = (coverage: Coverage): string => {
  const all = Object.values(coverage)
  const never = neverSucceeded(coverage)
  const calls = total(all.flatMap((endings) => Object.values(endings)))
  const successes = total(all.map((endings) => endings[succeeded] ?? 0))
  const headline = `${successes} of ${calls} calls succeeded, of ${all.length - never.length} of ${all.length} services`
  if (never.length === 0) return headline
  return [
    `${headline}. These never did, and so are hardly tested:`,
    ...never.map((service) => `  ${service}: ${describeEndings(coverage[service]!)}`),
    "If they lack a login, documents or a role, add those with the options signUp, setup and users."
  ].join("\n")
}

/** Why the check fails, if too few services have succeeded. Those that it cannot call do not count. */
export const findShortfall = (coverage: Coverage, min = 0): string | undefined => {
  const called = Object.values(coverage).filter((endings) => !Object.values(endings).includes(0))
  const reached = called.filter((endings) => endings[succeeded]).length
  if (reached / Math.max(1, called.length) >= min) return undefined
  return `only ${reached} of the ${called.length} services that the check can call have succeeded, and coverageMin is ${min}. Run more seeds, give them what they lack, or list them in the option except`
}

/** An ending that never happened is the reason why a service is not called. */
const describeEndings = (endings: Coverage[string]) =>
  Object.entries(endings)
    .toSorted(([, a], [, b]) => b - a)
    .map(([ending, count]) => (count === 0 ? ending : `${count} × ${ending}`))
    .join(", ") || "no payload or user that fits could be drawn"

const total = (counts: ReadonlyArray<number>) =>
  counts.reduce((sum, count) => sum + count, 0).toLocaleString("en-US")
