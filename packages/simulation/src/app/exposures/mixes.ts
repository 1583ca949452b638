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
import { type Flow, type Output, usesOf } from "./Flow.ts"
import type { Marks } from "./Marks.ts"
import { type Home, homeOf, partnersOf, tenantsAskedFor, tenantsNamed } from "./scope.ts"
import { contains, holding, isDistinctive, joined, leafWith } from "./texts.ts"
import type { Use } from "./Trace.ts"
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

const distinctiveIn = memoize((document: Document) =>
  leavesOf(document)
    .filter(isDistinctive)
    .map(({ value }) => value as string)
)

/** What the caller has supplied. */
const sentTo = ({ given, parent, trace }: Flow): ReadonlyArray<Leaf> =>
  parent ? sentTo(parent) : [...given, ...leavesIn(trace?.request.user)]

const readIn = (uses: ReadonlyArray<Use>) =>
  distinct(uses.flatMap(readBy).map(({ located }) => located))

/** The tenants whose data may be in this output. */
const scopeOf = (
  { flow, kind, written }: Output,
  { isByToken, tenants }: Home,
  { after, at, before, misfiled }: Moments,
  marks: Marks
) => {
  const askedIn = (uses: ReadonlyArray<Use>) => {
    const read = readIn(uses).map(({ document }) => document)
    return [before, at].flatMap((each) => tenantsAskedFor(sentTo(flow), read, each))
  }
  // A token opens only its own tenant, whichever ids its holder sends with it.
  const asked = isByToken && kind === "answer" ? [] : askedIn(usesOf(flow))
  // A workflow must not copy whichever document its caller names. For a job, `findTrusted` sees to that.
  const isCopy = written && flow.isInWorkflow
  const vetted = isCopy
    ? [
        ...askedIn(usesOf(flow).filter(({ isLate }) => !isLate)),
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

/** The values of an output whose source can be told. */
const valuesIn = (
  { flow, kind, leaves }: Output,
  words: ReadonlyArray<string>,
  read: ReadonlyArray<Located>
) => {
  const [sent, text] = [sentTo(flow), joined(leaves)]
  // A payload may list the ids of all tenants, for work on each.
  const got = kind === "payload" ? [] : read.flatMap(({ document }) => distinctiveIn(document))
  const given = sent.filter(isDistinctive).map(({ value }) => value as string)
  return [...new Set([...words, ...got, ...given])]
    .filter((value) => contains(text, value.toLowerCase()))
    .map((value) => ({ value, isSent: !!leafWith(sent, value) }))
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

  const read = readIn(usesOf(flow))
  /** This searches all documents, so it is only for a value that the flow's own reads do not explain. */
  const holdersOf = (value: string) => holding(distinct([...read, ...at.all, ...before.all]), value)
  const words = marks.within(leaves)
  const values = valuesIn(output, words, read)
  const isOwn = ({ isSent, value }: (typeof values)[number]) => {
    const holders = holdersOf(value)
    return (isSent || holders.some(isAtHome)) && !holders.some(isForeign)
  }

  const foreign = (written && !isAtHome(written) ? [] : values)
    .filter(({ isSent, value }) => !isSent && holding(read, value).every(isForeign))
    .map(({ value }): Mix => ({ direction: "in", home, value, holders: holdersOf(value) }))
    .filter(({ holders }) => holders.length > 0 && holders.every(isForeign))
  const meetsHome = written || kind === "answer" || (foreign.length > 0 && values.some(isOwn))
  const incoming = meetsHome ? foreign : []

  const isAbroad = owners.some((each) => !isInScope(each) && !tenantsNamed(at, sent).includes(each))
  const value = isAbroad && values.find((each) => words.includes(each.value) && isOwn(each))?.value
  return value ? [...incoming, { direction: "out", home, value, holders: [written!] }] : incoming
}

const distinct = (all: ReadonlyArray<Located>) => [
  ...new Map(all.map((each) => [each.document, each])).values()
]
