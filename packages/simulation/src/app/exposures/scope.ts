/**
 * Tells for which tenant a flow works, and which others it has a reason to touch (SIM71).
 *
 * A flow that names no tenant, such as a feed, a report or a cleanup, works for all of them.
 */
import type { Document } from "@distri/store/value/Value"
import { memoize } from "effect/Function"
import { type Leaf, leavesIn, leavesOf, type Links, type Located } from "./documents.ts"
import { type Flow, usesOf } from "./Flow.ts"
import type { Marks } from "./Marks.ts"
import { isDistinctive } from "./texts.ts"
import type { Use } from "./Trace.ts"
import { isWrite } from "./uses.ts"

export interface Home {
  readonly tenants: ReadonlyArray<unknown>
  /** Whether the caller has shown a secret of theirs, such as the token of a link. */
  readonly isByToken: boolean
}

const isIdKey = (key: string) => /(_id|Id|^id)s?$/.test(key)
const isPosition = ({ key }: Leaf) =>
  /^(cursor|after|before|since|last|next|page|exc[el])/.test(key)

const isSecret = /token|secret|share|invit|(api|access)_?key/i
const isCode = (key: string) => /^(code|key|link)$/.test(key)

/** Whether a call has a token, even a wrong one. */
export const hasToken = (flow: Flow, links: Links): boolean =>
  flow.given.some(
    (leaf) => typeof leaf.value === "string" && isSecret.test(leaf.key) && !isPosition(leaf)
  ) || homeOf(flow, links).isByToken

const opens = (sent: Leaf, { collection, document }: Located) =>
  leavesOf(document).some(({ key, value }) => {
    if (value !== sent.value) return false
    if (key === "_id") return isSecret.test(collection) || /token/i.test(sent.key)
    // A search may be drawn with any stored text, so the names must agree.
    const isRandom = isCode(key) && String(value).length >= 20
    return isSecret.test(key) ? isSecret.test(sent.key) : isRandom && key === sent.key
  })

/** Only a field with the name of a token can open a document other than by its id. */
const openedBy = (sent: Leaf, links: Links) => {
  const isToken = isSecret.test(sent.key) || isCode(sent.key)
  return (isToken ? links.all : links.withId(sent.value)).filter((each) => opens(sent, each))
}

const idsIn = memoize(({ args }: Use) =>
  leavesIn(args[0]).filter(({ key }) => key === "" || isIdKey(key))
)

/** The tenants of the documents whose ids are among `leaves`. */
export const tenantsNamed = (links: Links, leaves: ReadonlyArray<Leaf>): ReadonlyArray<unknown> =>
  leaves.flatMap(({ value }) => links.withId(value).flatMap((it) => links.tenantsOf(it.document)))

/** Work has the home of what has started it. If that has none, the work's own payload decides. */
export const homeOf = (flow: Flow, links: Links, uses = usesOf(flow)): Home => {
  const inherited = flow.parent && homeOf(flow.parent, links, uses)
  if (inherited?.tenants.length) return inherited
  const given = flow.given.filter((leaf) => typeof leaf.value === "string" && !isPosition(leaf))
  const opened = given
    .filter(isDistinctive)
    .flatMap((leaf) => openedBy(leaf, links))
    .flatMap(({ document }) => links.tenantsOf(document))
  if (opened.length > 0) return { tenants: opened, isByToken: true }

  // A drawn title may be an id too, so it must be called an id, or be used as one.
  const isId = ({ key, value }: Leaf) =>
    isIdKey(key) || uses.some((use) => idsIn(use).some((each) => each.value === value))
  const named = tenantsNamed(links, given.filter(isId))
  const written = uses
    .filter((use) => use.isRuled && isWrite(use))
    .flatMap((use) => idsIn(use).filter(({ key }) => key !== ""))
  const joined = links.tenantsOfUser(flow.trace?.request.user?.id)
  const own = (named.length > 0 ? named : tenantsNamed(links, written)).filter((tenant) =>
    joined.includes(tenant)
  )
  return { tenants: own.length > 0 ? own : named, isByToken: false }
}

/** The tenants that some document joins with one of `home`, as an order joins a buyer and a seller. */
export const partnersOf = (
  home: ReadonlyArray<unknown>,
  links: Links,
  marks: Marks,
  documents: ReadonlyArray<Located>
) =>
  documents.flatMap(({ document }) => {
    const owners = links.tenantsOf(document)
    const ids = leavesOf(document).filter(
      ({ key, value }) => links.withId(value).length > 0 && (isIdKey(key) || !marks.isFree(key))
    )
    const all = [...owners, ...tenantsNamed(links, ids)]
    return all.some((tenant) => home.includes(tenant)) ? all : []
  })

/** The tenants of the documents and users that the caller has asked for, and that the program has looked up. */
export const tenantsAskedFor = (
  sent: ReadonlyArray<Leaf>,
  read: ReadonlyArray<Document>,
  links: Links
): ReadonlyArray<unknown> => {
  const names = sent.filter((leaf) => isDistinctive(leaf) && links.withId(leaf.value).length === 0)
  const isAsked = (document: Document) =>
    sent.some(({ value }) => value === document._id) ||
    leavesOf(document).some((leaf) => names.some(({ value }) => value === leaf.value))
  return [
    ...sent.flatMap(({ value }) => links.tenantsOfUser(value)),
    ...read
      .filter(isAsked)
      .flatMap((it) => [...links.tenantsOf(it), ...links.tenantsOfUser(it._id)])
  ]
}
