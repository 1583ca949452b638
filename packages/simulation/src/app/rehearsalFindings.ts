/** Counts what goes wrong in a rehearsal, and words it without the contents of a backup (SIM33). */

export const phases = [
  "before the deploy",
  "during the deploy",
  "after the deploy",
  "during the rollback",
  "after the rollback"
] as const
export type Phase = (typeof phases)[number]

export interface Sighting {
  readonly rule: string
  /** Sightings with the same `rule`, `subject` and `what` are counted together. */
  readonly subject: string
  readonly what: string
  readonly id?: string | undefined
  readonly cause?: string | undefined
  readonly cure: string
}

/** The first sighting of its kind, and how many there were in that phase. */
export interface Finding extends Sighting {
  readonly phase: Phase
  readonly count: number
}

export const keyOf = ({ rule, subject, what }: Sighting) => `${rule}/${subject}/${what}`

/** The data was inspected before the deploy too, so no second run is needed to blame the deploy for this. */
export const isCertain = ({ phase, rule }: Finding): boolean =>
  rule === "DefinitionRefused" ||
  (phase === "after the deploy" && ["DocumentMisfit", "IndexMissing"].includes(rule))

export class Findings {
  phase: Phase = phases[0]
  readonly byKey = new Map<string, Finding>()

  add(sighting: Sighting): void {
    const { phase } = this
    const first = this.byKey.get(keyOf(sighting)) ?? { ...sighting, phase, count: 0 }
    if (first.phase === phase) this.byKey.set(keyOf(first), { ...first, count: first.count + 1 })
  }
}

/** The paths that the message of a schema names, with `*` for each position in a list. */
export const pathsIn = (message: string): string => {
  const paths = Array.from(message.matchAll(/^ *at (\[.*\])$/gm), ([, path]) =>
    path!
      .replaceAll(/\[\d+\]/g, ".*")
      .replaceAll(/\["(.*?)"\]/g, ".$1")
      .slice(1)
  )
  return [...new Set(paths)].join(", ")
}

/** A program's error may quote a document. So only its name, its step, its paths and its place are kept. */
export const withoutData = (cause: string): string => {
  const paths = pathsIn(cause)
  return [
    /^(\w+):/m.exec(cause)?.[1],
    /\bthe (step|deferred) [^\s:]+/.exec(cause)?.[0],
    paths && `at ${paths}`,
    /^ +at .*?(file:(?!.*node_modules)\S*:\d+):\d+/m.exec(cause)?.[1]
  ]
    .filter(Boolean)
    .join(", ")
}

export const describe = (finding: Finding): string => {
  const { cause, count, cure, id, phase, subject, what } = finding
  const example = id === undefined ? "" : `, such as ${JSON.stringify(id)}`
  const howMany =
    id === undefined && count === 1 ? "" : ` (${count.toLocaleString("en")}${example})`
  return `${phase}: ${subject} ${what}${howMany}${cause ? `: ${cause}` : ""}\n  ${cure}`
}
