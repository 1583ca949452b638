/** The filter that a rule has returned. */
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { isPlain } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { fieldsIn } from "@distri/database/collection/upgrades/differences"
import * as Verdict from "@distri/rpc/base/Verdict"
import { findTextOrder } from "@distri/database/collection/schema/textOrder"
import { mistakeFinder } from "./filterCheck.ts"

export class Restriction {
  readonly filter: Fields
  readonly #node: Filter.Expression
  #matches: ReturnType<typeof compile> | undefined

  constructor(filter: Fields, who = "a rule") {
    const parsed = Filter.parse(filter)
    if (parsed._tag !== "Filter")
      throw new TypeError(
        `${who} returned a filter that is wrong at "${parsed.path}": ${parsed.issue}`
      )
    this.filter = filter
    this.#node = parsed.node
  }

  /** The top-level fields that it tests. */
  get fields(): ReadonlyArray<string> {
    return fieldsIn(this.filter)
  }

  has({ document }: { readonly document: Fields }): boolean {
    return (this.#matches ??= compile(this.#node))(document as never)
  }

  /** The planner sees through the `$or`, while an upsert takes no values from it. */
  narrow<A extends { readonly filter?: Fields | undefined }>(request: A): A {
    const { filter = {} } = request
    return { ...request, filter: { $and: [filter], $or: [this.filter] } }
  }
}

const nothing = new Restriction({ _id: { $in: [] } })

/** The result checks what the rule `who` has returned. */
export const restrictionOf = (collection: Any, who: string) => {
  const findMistake = mistakeFinder(collection)
  return (value: unknown): Restriction => {
    if (value === false) return nothing
    if (typeof value !== "object" || value === null || !isPlain(value))
      throw Verdict.errorOf(who, {
        what: Verdict.describe(value),
        cure: "return a filter, {} for all documents, or false for none"
      })
    // One alternative for each membership, of a user who has none.
    if (Object(value).$or?.length === 0) return nothing
    const restriction = new Restriction(copy(value as Fields), who)
    const mistake = findMistake(value)
    if (mistake !== undefined) throw new TypeError(`${who} returned ${mistake}`)
    const asText = findTextOrder(collection, { filter: value })
    if (asText !== undefined) throw new TypeError(`${who} returned a range, but ${asText.issue}`)
    return restriction
  }
}
