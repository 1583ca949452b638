/** The filter that a rule has returned. */
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import type { Stored } from "@distri/store/state/State"
import { isPlain } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "../../database/collection/Collection.ts"
import { fieldsOf } from "../../database/collection/internal/replaceDocument.ts"
import * as Verdict from "../../Verdict.ts"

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

  has({ document }: Stored): boolean {
    return (this.#matches ??= compile(this.#node))(document)
  }

  /** The planner sees through the `$or`, while an upsert takes no values from it. */
  narrow<A extends { readonly filter?: Fields | undefined }>(request: A): A {
    const { filter = {} } = request
    return { ...request, filter: { $and: [filter], $or: [this.filter] } }
  }
}

const nothing = new Restriction({ _id: { $in: [] } })

const filtersIn = (path: string, operand: unknown): ReadonlyArray<unknown> => {
  if (path === "$search")
    return [Object(operand).fields ?? []].flat().map((name) => ({ [name]: "" }))
  return /^\$(?:and|or|nor|not)$/.test(path) ? [operand].flat() : []
}

/** Completes "it returned ...", for a path that the schema does not declare, or the `null` of a user without a tenant. */
const findMistake = (filter: unknown, fields: ReturnType<typeof fieldsOf>): string | undefined => {
  for (const [path, operand] of Object.entries(Object(filter))) {
    if (path === "_id") continue
    if (operand === null)
      return `null for "${path}", which matches every document that lacks the field; return false for no documents, or write { $eq: null } for those`
    if (fields?.has(path)) continue
    for (const inner of filtersIn(path, operand)) {
      const found = findMistake(inner, fields)
      if (found !== undefined) return found
    }
    let known = fields
    for (const name of path.split(".")) {
      if (known?.has(name) === false && !name.startsWith("$"))
        return `a filter on "${path}"; the documents have ${[...fields!.keys()].join(", ")}`
      known = known?.get(name)
    }
  }
  return undefined
}

/** The result checks what the rule `who` has returned. A mistyped field under `$ne` would admit every document. */
export const restrictionOf = (collection: Any, who: string) => {
  const fields = fieldsOf(collection)
  return (value: unknown): Restriction => {
    if (value === false) return nothing
    if (typeof value !== "object" || value === null || !isPlain(value))
      throw Verdict.errorOf(who, {
        what: Verdict.describe(value),
        cure: "return a filter, {} for all documents, or false for none"
      })
    // One alternative for each membership, of a user who has none.
    if (Object(value).$or?.length === 0) return nothing
    const mistake = findMistake(value, fields)
    if (mistake !== undefined) throw new TypeError(`${who} returned ${mistake}`)
    return new Restriction(copy(value as Fields), who)
  }
}
