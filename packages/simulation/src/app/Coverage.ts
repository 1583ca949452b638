/** Counts how the calls of each service ended. A service that never succeeded has hardly been tested. */

/**
 * By service, and then by `"succeeded"` or the name of an error. Plain data, so that threads can send it.
 * Until a service succeeds, it also has *hints* at the reason (SIM66), which are no calls.
 */
export type Coverage = Readonly<Record<string, Readonly<Record<string, number>>>>

export const succeeded = "succeeded"

export const empty: Coverage = {}

const [said, lacked] = ["hint: said ", "hint: lacked "]
/** Counts the successful reads whose result was empty. */
const wasEmpty = "hint: was empty"
const isHint = (ending: string) => ending.startsWith("hint: ")
/** Messages may quote what was sent, and so differ without end. */
const endingsMax = 40

export const merge = (a: Coverage, b: Coverage): Coverage => {
  const sum = { ...a }
  for (const [service, endings] of Object.entries(b)) {
    const counts = { ...sum[service] }
    for (const [ending, count] of Object.entries(endings))
      if (!ending.startsWith(said) || ending in counts || Object.keys(counts).length < endingsMax)
        counts[ending] = (counts[ending] ?? 0) + count
    if (counts[succeeded])
      for (const hint of Object.keys(counts).filter(isHint))
        if (hint !== wasEmpty) delete counts[hint]
    sum[service] = counts
  }
  return sum
}

export const ofCall = (
  service: string,
  failure: { readonly error: unknown } | undefined
): Coverage => {
  if (failure === undefined) return { [service]: { [succeeded]: 1 } }
  const [name, { message }] = [nameOf(failure.error), Object(failure.error)]
  // Ids and invented texts have digits.
  const words =
    typeof message === "string" &&
    message
      .split("\n")[0]!
      .slice(0, 160)
      .replaceAll(/[\w@-]*\d[\w@-]*/g, "…")
  return { [service]: { [name]: 1, ...(words && { [`${said}${name}: ${words}`]: 1 }) } }
}

/** Whether a JSON result has anything but empty lists, empty strings, zeros, `false` and `null`. */
export const hasData = (json: unknown): boolean =>
  typeof json === "object" && json !== null ? Object.values(json).some(hasData) : Boolean(json)

/** Of a successful read without data. */
export const ofEmptyResult = (service: string): Coverage => ({ [service]: { [wasEmpty]: 1 } })

/** Of a call for whose `field` there was no document. */
export const ofLack = (service: string, field: string): Coverage => ({
  [service]: { [lacked + field]: 1 }
})

const callsOf = (endings: Coverage[string]) =>
  Object.entries(endings).filter(([ending]) => !isHint(ending))

const nameOf = (error: unknown): string =>
  typeof error === "string" ? error.slice(0, 40) : (Object(error)._tag ?? "an error")

/** For a report, whose readers take each entry for a count of calls. */
export const withoutHints = (coverage: Coverage): Coverage =>
  Object.fromEntries(
    Object.entries(coverage).map(([service, endings]) => [
      service,
      Object.fromEntries(callsOf(endings))
    ])
  )

export const neverSucceeded = (coverage: Coverage): ReadonlyArray<string> =>
  Object.keys(coverage).filter((service) => !coverage[service]![succeeded])

/** The reads that have succeeded, but only with empty results. A leak in them would not show. */
export const neverReturnedData = (coverage: Coverage): ReadonlyArray<string> =>
  Object.entries(coverage).flatMap(([service, endings]) =>
    endings[succeeded] && endings[succeeded] === endings[wasEmpty] ? service : []
  )

export const describe = (coverage: Coverage): string =>
  [describeSuccesses(coverage), ...describeEmptyReads(coverage)].join("\n")

const describeEmptyReads = (coverage: Coverage) => {
  const services = neverReturnedData(coverage)
  if (services.length === 0) return []
  return [
    `These services never returned data, so they are not checked for leaks: ${services.join(", ")}`,
    "Run more seeds, or store the documents that they read with the setup option."
  ]
}

const describeSuccesses = (coverage: Coverage): string => {
  const all = Object.values(coverage)
  const never = neverSucceeded(coverage)
  const calls = total(all.flatMap(callsOf).map(([, count]) => count))
  const successes = total(all.map((endings) => endings[succeeded] ?? 0))
  const headline = `${successes} of ${calls} calls succeeded, covering ${all.length - never.length} of ${all.length} services`
  if (never.length === 0) return headline
  return [
    `${headline}. These services never succeeded, so they are mostly untested:`,
    ...never.flatMap((service) => [
      `  ${service}: ${describeEndings(coverage[service]!)}`,
      ...adviceFor(service, coverage).map((line) => `    ${line}`)
    ]),
    `If they reject generated values, annotate the fields with examples: Schema.String.annotate({ examples: ["Europe/Berlin"] }).`,
    "If they require a signed-in user, seed data or a role, use the signUp, setup and users options."
  ].join("\n")
}

/** The hints of one kind, the commonest first. */
const hintsOf = (endings: Coverage[string], kind: string) =>
  Object.entries(endings)
    .filter(([ending]) => ending.startsWith(kind))
    .toSorted(([, a], [, b]) => b - a)
    .map(([ending, count]) => [ending.slice(kind.length), count] as const)

/** The fields for which most calls had no document. */
const lacksOf = (endings: Coverage[string]) => {
  const calls = callsOf(endings).reduce((sum, [, count]) => sum + count, 0)
  return hintsOf(endings, lacked).flatMap(([field, count]) => (count > calls / 2 ? field : []))
}

const adviceFor = (service: string, coverage: Coverage): ReadonlyArray<string> => {
  const [message] = hintsOf(coverage[service]!, said)[0] ?? []
  const lacks = lacksOf(coverage[service]!).map((field) => {
    // So `bookingId` finds `Book`, and `staffId` finds `AddStaff`.
    const stem = field
      .replace(/(_id|Id)s?$/, "")
      .slice(0, 4)
      .toLowerCase()
    const maker = neverSucceeded(coverage).find(
      (other) =>
        other !== service &&
        other.toLowerCase().includes(stem) &&
        !lacksOf(coverage[other]!).includes(field)
    )
    return `no document existed for ${field}${maker ? `; it probably depends on ${maker}` : ""}`
  })
  return [...(message === undefined ? [] : [`most common error: ${message}`]), ...lacks]
}

/** Why the check fails, if too few services have succeeded. Those that it cannot call do not count. */
export const findShortfall = (coverage: Coverage, min = 0): string | undefined => {
  const called = Object.values(coverage).filter((endings) => !Object.values(endings).includes(0))
  const reached = called.filter((endings) => endings[succeeded]).length
  if (reached / Math.max(1, called.length) >= min) return undefined
  return `only ${reached} of the ${called.length} services that the check can call have succeeded, and coverageMin is ${min}. Run more seeds, provide the users or data that the other services require, or list those services in the except option`
}

/** An ending that never happened is the reason why a service is not called. */
const describeEndings = (endings: Coverage[string]) =>
  callsOf(endings)
    .toSorted(([, a], [, b]) => b - a)
    .map(([ending, count]) => (count === 0 ? ending : `${count} × ${ending}`))
    .join(", ") || "no valid payload or user could be generated"

const total = (counts: ReadonlyArray<number>) =>
  counts.reduce((sum, count) => sum + count, 0).toLocaleString("en-US")
