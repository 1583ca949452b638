/** Tells which documents a call of `db` has read, and which it writes. */
import type { State } from "@distri/store/state/State"
import type { Document } from "@distri/store/value/Value"
import { memoize } from "effect/Function"
import { find, type Leaf, leavesOf, type Located, matching } from "./documents.ts"
import type { Use } from "./Trace.ts"

export const byFilter = /^(update|delete)(One|All)$|^findOneAnd/
const whole = /^(add|addAll|replace)$/

export const isWrite = ({ method }: Use): boolean =>
  whole.test(method) || /^(update|delete)$/.test(method) || byFilter.test(method)

/** The documents that get values, as far as the arguments tell, each with those values. */
export const destinationsOf = (
  state: State,
  collection: string,
  method: string,
  [first, update, options]: ReadonlyArray<unknown>
): ReadonlyArray<readonly [Document, unknown]> => {
  if (whole.test(method)) return [first].flat().map((each) => [each as Document, each])
  if (!/update/i.test(method)) return []
  const found = byFilter.test(method)
    ? matching(state, collection, first).map(({ document }) => document)
    : [find(state, collection, first) ?? []].flat()
  // Any of them may be the one.
  if (found.length > 1 && method !== "updateAll") return []
  const isAdded = found.length === 0 && Object(options).upsert === true
  const bases = isAdded ? [typeof first === "string" ? { _id: first } : first] : found
  return bases.map((base) => [{ ...Object(base), ...Object(update).set }, update])
}

/** The field that a read searches with `$near`. */
export const vectorFieldOf = ({ args }: Pick<Use, "args">): string | undefined =>
  Object(args[0]).filter?.$near?.field.split(".")[0]

const totals = new Set(["count", "aggregate", "distinct"])

/** A stored document, and the values that the program has got of it. */
export interface Read {
  readonly located: Located
  readonly leaves: ReadonlyArray<Leaf>
  readonly isTotal: boolean
}

/** The stored documents behind the result of a read. */
export const readBy = memoize(
  ({ args, collection, got, method, state }: Use): ReadonlyArray<Read> => {
    if (totals.has(method)) {
      const filter = { count: args[0], distinct: args[1], aggregate: Object(args[0]).filter }[
        method
      ]
      // The program chooses the names under which it returns these.
      const field = method === "distinct" ? String(args[0]) : "(totals)"
      const leaves = got.filter(({ value }) => value !== 0).map((leaf) => ({ ...leaf, field }))
      return matching(state, collection, filter).map((located) => ({
        located,
        leaves,
        isTotal: true
      }))
    }
    let located: Located | undefined
    return got.flatMap((leaf): ReadonlyArray<Read> => {
      const { key, value } = leaf
      // A score follows its document. It reveals the vector, under whatever name the program returns it.
      if (key === "$score" && located && !Number.isInteger(value)) {
        const field = vectorFieldOf({ args }) ?? key
        return [{ located, leaves: [{ ...leaf, field }], isTotal: true }]
      }
      const document = key === "_id" ? find(state, collection, value) : undefined
      if (document === undefined) return []
      located = { collection, document }
      return [{ located, leaves: leavesOf(document), isTotal: false }]
    })
  }
)
