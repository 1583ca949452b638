/**
 * Finds data that crosses from one tenant to another in an output (SIM71). It may cross in two directions:
 *
 * - *in*: another tenant's value is in the answer, in a document of the flow's home, or beside a value of the home in
 *   a request or a payload. A request with only the other tenant's values is work for that tenant, as in an outbox.
 * - *out*: a text of the home is written to another tenant's document.
 *
 * It asks no rule. `MixWatch` drops what the caller may read.
 */
import type { Document } from "@distri/store/value/Value"
import { memoize } from "effect/Function"
import { type Leaf, leavesIn, leavesOf, type Links, type Located } from "./documents.ts"
import type { Flow, Output } from "./Flow.ts"
import type { Marks } from "./Marks.ts"
import { type Home, homeOf, partnersOf, tenantsAskedFor, tenantsNamed } from "./scope.ts"
import { contains, isDistinctive, leafWith } from "./texts.ts"
import { readBy } from "./uses.ts"

export interface Mix {
  readonly direction: "in" | "out"
  readonly home: Home
  readonly value: string
  /** The other tenants' documents that have the value, or get it. Those that the flow has read come first. */
  readonly holders: ReadonlyArray<Located>
}

/** The documents when the flow began, at the output, and once the output's call has committed. */
export interface Moments {
  readonly before: Links
  readonly at: Links
  readonly after: Links
  /** The collections to which a leak has written. Their documents make no partners, or one leak would hide the next. */
  readonly misfiled: ReadonlySet<string>
}

const textOf = memoize((document: Document) =>
  leavesOf(document)
    .flatMap(({ value }) => (typeof value === "string" ? value.toLowerCase() : []))
    .join("\n")
)

const holding = (documents: ReadonlyArray<Located>, text: string) => {
  const part = text.toLowerCase()
  return documents.filter(({ document }) => contains(textOf(document), part))
}

/** What the caller has supplied. */
const sentTo = ({ given, parent, trace }: Flow): ReadonlyArray<Leaf> =>
  parent ? sentTo(parent) : [...given, ...leavesIn(trace?.request.user)]

const readIn = (uses: Flow["uses"]) => distinct(uses.flatMap(readBy).map(({ located }) => located))

/** The tenants whose data may be in this output. */
const scopeOf = (
  { flow, written }: Output,
  { tenants }: Home,
  { after, at, before, misfiled }: Moments,
  marks: Marks
) => {
  const askedIn = (uses: Flow["uses"]) => {
    const read = readIn(uses).map(({ document }) => document)
    return [before, at].flatMap((each) => tenantsAskedFor(sentTo(flow), read, each))
  }
  const asked = askedIn(flow.uses)
  // A workflow must not copy whichever document its caller names. For a job, `findTrusted` sees to that.
  const isCopy = written && flow.isInWorkflow
  const vetted = isCopy
    ? [
        ...askedIn(flow.uses.filter(({ isLate }) => !isLate)),
        ...partnersOf(tenants, at, marks, [written])
      ]
    : asked
  const named = tenantsNamed(at, sentTo(flow))
  const links = written ? at : after
  const sound = links.all.filter(({ collection }) => !misfiled.has(collection))
  return new Set([
    ...tenants,
    ...partnersOf(tenants, links, marks, sound),
    ...asked.filter((each) => vetted.includes(each) || !named.includes(each))
  ])
}

/** The values of an output whose source can be told, each with the documents that have it. */
const valuesIn = (
  { flow, kind, leaves }: Output,
  words: ReadonlyArray<string>,
  { at, before }: Moments
) => {
  const [sent, read] = [sentTo(flow), readIn(flow.uses)]
  // A payload may list the ids of all tenants, for work on each.
  const got = kind === "payload" ? [] : read.flatMap(({ document }) => leavesOf(document))
  const texts = [...got, ...sent].filter(isDistinctive).map(({ value }) => value as string)
  const documents = distinct([...read, ...at.all, ...before.all])
  return [...new Set([...words, ...texts])]
    .filter((value) => leafWith(leaves, value))
    .map((value) => ({
      value,
      isSent: !!leafWith(sent, value),
      holders: holding(documents, value)
    }))
}

export const findMixes = (output: Output, moments: Moments, marks: Marks): ReadonlyArray<Mix> => {
  const { flow, kind, leaves, written } = output
  const { at, before } = moments
  const owners = written ? at.tenantsOf(written.document) : []
  const named = homeOf(flow, before)
  // A cron run works for whomever it writes to.
  const home = named.tenants.length > 0 || flow.trace ? named : { ...named, tenants: owners }
  if (home.tenants.length === 0) return []

  const sent = sentTo(flow)
  // Most outputs have nothing of another tenant, and need no scope.
  let scope: ReadonlySet<unknown> | undefined
  const isInScope = (tenant: unknown) =>
    home.tenants.includes(tenant) || (scope ??= scopeOf(output, home, moments, marks)).has(tenant)
  const tenantsOf = (document: Document) => [
    ...before.tenantsOf(document),
    ...at.tenantsOf(document)
  ]
  const isForeign = ({ document }: Located) =>
    tenantsOf(document).length > 0 && !tenantsOf(document).some(isInScope)
  const isAtHome = ({ document }: Located) =>
    tenantsOf(document).some((it) => home.tenants.includes(it))

  const words = marks.within(leaves)
  const values = valuesIn(output, words, moments)
  const own = values.filter(
    ({ holders, isSent }) => (isSent || holders.some(isAtHome)) && !holders.some(isForeign)
  )
  const meetsHome = written ? isAtHome(written) : kind === "answer" || own.length > 0
  const incoming = (meetsHome ? values : [])
    .filter(({ holders, isSent }) => !isSent && holders.length > 0 && holders.every(isForeign))
    .map(({ holders, value }): Mix => ({ direction: "in", home, value, holders }))

  const addressees = tenantsNamed(at, sent)
  const isAbroad = owners.some((each) => !isInScope(each) && !addressees.includes(each))
  const value = isAbroad && own.find((each) => words.includes(each.value))?.value
  return value ? [...incoming, { direction: "out", home, value, holders: [written!] }] : incoming
}

const distinct = (all: ReadonlyArray<Located>) => [
  ...new Map(all.map((each) => [each.document, each])).values()
]
