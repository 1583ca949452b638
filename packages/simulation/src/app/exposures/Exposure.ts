/** What a check has seen of a program's access, and how it is printed. Plain data, so that threads can send it. */
import type { Document } from "@distri/store/value/Value"
import type { Rights } from "./Rights.ts"
import type { Trace, Use } from "./Trace.ts"

export const verbs = ["shows", "adds", "changes", "deletes", "admits", "mixes", "controls"] as const
export type Verb = (typeof verbs)[number]

/** In the place of a service: the rules themselves let an outsider read or write the documents of a tenant. */
export const ofRules = "rules"

/**
 * A call has reached past the rules of its caller.
 *
 * - `shows`: a field of a document that the caller may not read has reached the caller.
 * - `adds`, `changes`, `deletes`: the call, or work that it has started, has written where the caller may not.
 * - `admits`: a presence, an upload or a job has accepted the id of a document that the caller may not read.
 * - `mixes`: work for one tenant has passed on the data of another, or has written its own data to another.
 * - `controls`: the call has withdrawn, replaced, paused, resumed, signalled or cancelled the work of another tenant, or has read or changed its schedule.
 *
 * @category models
 */
export interface Exposure {
  readonly service: string
  readonly verb: Verb
  /** A collection, and for `shows` and `changes` its field: `staff.name`. For `controls`, a queue or a workflow. */
  readonly target: string
  /** Such as "a visitor" or "a stranger". */
  readonly audience: string
  readonly isAccepted: boolean
  /** One call that has caused it, with the value or the document. */
  readonly example?: string
}

/** By service and verb. A target is a collection with all its fields, or one field: `staff.name`. */
export type Accepted = Readonly<
  Record<string, { readonly [V in Verb]?: ReadonlyArray<string> | undefined }>
>

/** A rule has let `audience` read or write some document. */
export interface Grant {
  readonly collection: string
  readonly use: "read" | "write"
  /** Undefined only says that the collection had a document. */
  readonly audience: string | undefined
}

export interface Access {
  readonly exposures: ReadonlyArray<Exposure>
  readonly grants: ReadonlyArray<Grant>
}

export const none: Access = { exposures: [], grants: [] }

/** Of those that differ only in their example, one stays, whichever thread has ended first. */
const distinct = <A extends object>(items: ReadonlyArray<A>) => {
  const kept = new Map<string, A>()
  for (const item of items) {
    const key = JSON.stringify({ ...item, example: undefined })
    if (!kept.has(key) || Object(item).example < Object(kept.get(key)).example) kept.set(key, item)
  }
  return [...kept.values()]
}

export const merge = (a: Access, b: Access = none): Access => ({
  exposures: distinct([...a.exposures, ...b.exposures]),
  grants: distinct([...a.grants, ...b.grants])
})

export const accepts = (accepted: Accepted, service: string, verb: Verb, target: string): boolean =>
  Object.hasOwn(accepted, service) &&
  (accepted[service]![verb] ?? []).some((each) => target === each || target.startsWith(`${each}.`))

const groupBy = <A>(items: ReadonlyArray<A>, keyOf: (item: A) => string) =>
  [...new Set(items.map(keyOf))]
    .toSorted()
    .map((key) => items.filter((each) => keyOf(each) === key))

const sorted = (texts: ReadonlyArray<string>) => [...new Set(texts)].toSorted()

/** A longer cell does not widen its column. */
const alignedMax = 44

const aligned = (rows: ReadonlyArray<ReadonlyArray<string>>) => {
  const widthOf = (at: number) =>
    Math.min(alignedMax, Math.max(...rows.map((row) => row[at]!.length)))
  return rows.map((row) =>
    `  ${row.map((cell, at) => cell.padEnd(widthOf(at))).join("  ")}`.trimEnd()
  )
}

/** The new ones come first. */
export const describeExposures = (exposures: ReadonlyArray<Exposure>): ReadonlyArray<string> => {
  const keyOf = ({ isAccepted, service, verb }: Exposure) => `${isAccepted} ${service} ${verb}`
  const groups = groupBy(exposures, keyOf)
  const rows = aligned(
    groups.map((group) => {
      const { isAccepted, service, verb } = group[0]!
      const audiences = sorted(group.map(({ audience }) => audience)).join(", ")
      const targets = sorted(group.map(({ target }) => target)).join(", ")
      const whom = `${verb === "shows" ? "to" : "for"} ${audiences}`
      return [service, verb, targets, isAccepted ? `${whom} (accepted)` : whom]
    })
  )
  return rows.flatMap((row, at) => {
    const [example] = sorted(groups[at]!.flatMap((each) => each.example ?? []))
    return example === undefined ? [row] : [row, `    e.g. ${example}`]
  })
}

const describeGrants = (grants: ReadonlyArray<Grant>) =>
  aligned(
    groupBy(grants, ({ collection }) => collection).map((group) => {
      const who = (use: Grant["use"]) =>
        sorted(group.flatMap((each) => (each.use === use && each.audience) || [])).join(", ")
      const [readers, writers] = [who("read") || "nobody", who("write") || "nobody"]
      return [group[0]!.collection, `read by ${readers}; written by ${writers}`]
    })
  )

/** The lines that would accept the new exposures. */
const describeOption = (exposures: ReadonlyArray<Exposure>) =>
  groupBy(exposures, ({ service }) => service).map((group) => {
    const lists = groupBy(group, ({ verb }) => verb).map((same) => {
      const targets = sorted(same.map(({ target }) => JSON.stringify(target)))
      return `${same[0]!.verb}: [${targets.join(", ")}]`
    })
    const { service } = group[0]!
    return `    ${/^\w+$/.test(service) ? service : JSON.stringify(service)}: { ${lists.join(", ")} },`
  })

/** Empty for a program without rules. */
export const describe = ({ exposures, grants }: Access): ReadonlyArray<string> => {
  const fresh = exposures.filter(({ isAccepted }) => !isAccepted)
  const cure =
    "If an exposure is unintended, fix its handler, job or rule. To accept the intended exposures, add them to the check's options:"
  return [
    ...(grants.length > 0
      ? ["Access that the rules allow, by collection:", ...describeGrants(grants)]
      : []),
    ...(exposures.length > 0
      ? [
          "Exposures (calls that bypass their caller's rules, or cross tenants):",
          ...describeExposures(exposures)
        ]
      : []),
    ...(fresh.length > 0
      ? [
          cure,
          "  exposures: {",
          ...describeOption(
            exposures.filter(({ service }) => fresh.some((each) => each.service === service))
          ),
          "  }"
        ]
      : [])
  ]
}

export interface Breach {
  readonly verb: Verb
  readonly target: string
  /** The document that the rules forbid. */
  readonly document: Document
  /** What has been shown of it. */
  readonly value?: unknown
}

/** A call, with the rights of its caller just before it and just after. */
export interface Case {
  readonly trace: Trace
  /** The uses whose results may have reached what is judged. */
  readonly uses: ReadonlyArray<Use>
  readonly before: Rights
  readonly after: Rights
}
