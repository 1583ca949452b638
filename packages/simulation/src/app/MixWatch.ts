/** Decides which mixes of tenants in a run are leaks: not what the caller may read, nor what the program publishes. */
import * as Effect from "effect/Effect"
import type { Caller } from "@distri/functions/node/Inspection"
import type { State } from "@distri/store/state/State"
import { privateFlagOf } from "./flags.ts"
import { leavesOf, type Links, type Located } from "./exposures/documents.ts"
import { type Accepted, accepts, type Breach } from "./exposures/Exposure.ts"
import { callerOf, type Flow, type Output } from "./exposures/Flow.ts"
import { Marks } from "./exposures/Marks.ts"
import { findMixes, type Mix } from "./exposures/mixes.ts"
import type { Rights } from "./exposures/Rights.ts"
import { hasToken } from "./exposures/scope.ts"
import { brief, leafWith } from "./exposures/texts.ts"

export interface Leak extends Breach {
  /** What has gone where. */
  readonly how: string
  /** The fields that have the value in a document that may be public, such as `posts.title`. */
  readonly sources: ReadonlyArray<string>
}

interface Parts {
  readonly accepted: Accepted
  readonly linksAt: (state: State) => Links
  readonly rightsAt: (state: State, caller: Caller) => Rights
  readonly callers: () => ReadonlyArray<Caller>
  readonly warn: (subject: string, text: string) => void
}

export class MixWatch {
  readonly marks = new Marks()
  private readonly parts: Parts
  private readonly published = new Set<string>()
  private readonly misfiled = new Set<string>()

  constructor(parts: Parts) {
    this.parts = parts
  }

  /** Takes in an accepted `shows`. A field that outsiders get without a token is public. */
  noteShown(flow: Flow, { document, target }: Breach, audience: string): void {
    const flag = privateFlagOf(document)
    if (this.published.has(target) && flag === undefined) return
    const links = this.parts.linksAt(flow.state)
    if (!links.isForeign(audience, document) || hasToken(flow, links)) return
    this.published.add(target)
    if (flag === undefined) return
    const text = `${flow.name} shows ${target} of a document with ${flag} to ${audience}. The exposure is accepted, but is a filter missing?`
    this.parts.warn(`the private documents of ${flow.name}`, text)
  }

  /** Only the end of a run can tell. */
  isPublic(sources: Leak["sources"]): boolean {
    return sources.some((each) => this.published.has(each))
  }

  readonly judge = Effect.fnUntraced({ self: this }, function* (this: MixWatch, output: Output) {
    const { flow, place, state } = output
    const { linksAt } = this.parts
    const after = flow.parent ? state : (flow.trace?.after ?? state)
    const moments = {
      before: linksAt(flow.state),
      at: linksAt(state),
      after: linksAt(after),
      misfiled: this.misfiled
    }
    const mixes = findMixes(output, moments, this.marks).filter((mix) => !this.isMeant(flow, mix))
    const leaks: Array<Leak> = []
    if (mixes.length === 0) return leaks
    const rights = this.readersOf(output, mixes[0]!).flatMap((caller) =>
      [...new Set([flow.state, state, after])].map((each) => this.parts.rightsAt(each, caller))
    )
    for (const { direction, holders, value } of mixes) {
      let isReadable = rights.length === 0
      for (const each of rights)
        for (const holder of holders) isReadable ||= yield* each.allow("read", holder)
      if (isReadable) continue
      const { collection, document } = holders[0]!
      const fieldsIn = (all: ReadonlyArray<Located>) =>
        all.flatMap((each) => {
          const leaf = leafWith(leavesOf(each.document), value)
          return leaf ? [`${each.collection}.${leaf.field}`] : []
        })
      // A public page does not publish the same field of a private document.
      const sources = fieldsIn(
        (direction === "in" ? holders : moments.at.all).filter(
          (each) => !privateFlagOf(each.document)
        )
      )
      const how =
        direction === "in"
          ? `${brief(value)} from ${fieldsIn(holders)[0]} of another tenant is in ${place}`
          : `${brief(value)} is written to ${collection} of another tenant`
      const isMeant =
        this.isPublic(sources) || accepts(this.parts.accepted, flow.name, "mixes", collection)
      if (direction === "out" && !isMeant) this.misfiled.add(collection)
      leaks.push({ verb: "mixes", target: collection, document, how, sources })
    }
    return leaks
  })

  /** The caller, or else the members of the tenant for which the work is done. */
  private readersOf({ flow, state }: Output, { home }: Mix): ReadonlyArray<Caller> {
    if (flow.trace) return [callerOf(flow.trace)]
    const links = this.parts.linksAt(state)
    return this.parts
      .callers()
      .filter(({ user }) =>
        links.tenantsOfUser(Object(user).id).some((it) => home.tenants.includes(it))
      )
  }

  /** A service that may show a collection may show that of any tenant, unless a token has chosen one. */
  private isMeant({ name }: Flow, { direction, holders, home }: Mix): boolean {
    const { admits = [], shows = [] } = this.parts.accepted[name] ?? {}
    const isOfHolder = (target: string) =>
      holders.some(({ collection }) => `${target}.`.startsWith(`${collection}.`))
    return direction === "in" && !home.isByToken && [...shows, ...admits].some(isOfHolder)
  }
}
