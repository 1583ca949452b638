/** What one caller may do with the documents at one state, by the program's own rules. */
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { type Caller, restrictionAt, type Restriction } from "@distri/functions/node/Inspection"
import type { State } from "@distri/store/state/State"
import * as Effect from "effect/Effect"
import { find, type Links, type Located } from "./documents.ts"

export type Usage = "read" | "write"

/** If `name` is a history, the name of its collection. */
export const recordedBy = ({ triggers }: FunctionHost, name: string): string | undefined =>
  triggers.all.find(({ history }) => history?.collection === name)?.source.collection

export class Rights {
  readonly links: Links
  private readonly host: FunctionHost
  private readonly state: State
  private readonly caller: Caller
  private readonly restrictions = new Map<string, Restriction | undefined>()

  constructor(host: FunctionHost, state: State, caller: Caller, links: Links) {
    this.host = host
    this.state = state
    this.caller = caller
    this.links = links
  }

  /** A write needs both rules, as it does in a mutation. The entry of a history is as hidden as its document (TG14). */
  readonly allow = (usage: Usage, located: Located) => {
    const collection = recordedBy(this.host, located.collection)
    const document = collection && find(this.state, collection, located.document["documentId"])
    if (usage === "write" || !document) return this.allowItself(usage, located)
    return Effect.flatMap(this.allowItself(usage, { collection, document }), (may) =>
      may ? this.allowItself(usage, located) : Effect.succeed(false)
    )
  }

  /** By the rules of its own collection alone. */
  readonly allowItself = Effect.fnUntraced(
    { self: this },
    function* (this: Rights, usage: Usage, located: Located) {
      const { collection, document } = located
      const { ruled } = this.host.gate.options
      if (!ruled.has(collection)) {
        // `open` trusts every handler, and so says nothing about a tenant's documents.
        if (!collection.startsWith("auth-")) {
          const audience = this.links.audienceOf(this.caller.user as never, document)
          return !this.links.isForeign(audience, document)
        }
        const { id } = Object(this.caller.user)
        if (id === undefined) return false
        if (usage === "read") return this.links.isNear(id, document)
        // As the library of accounts has it, without a rule of the program.
        return document._id === id || this.links.roleAt(id, document) === "owner"
      }
      for (const use of usage === "read" ? [usage] : (["read", "write"] as const)) {
        const key = `${use} ${collection}`
        if (!this.restrictions.has(key))
          this.restrictions.set(
            key,
            yield* restrictionAt(this.host, this.state, this.caller, [collection, use])
          )
        if (this.restrictions.get(key)?.has(located) !== true) return false
      }
      return true
    }
  )
}
