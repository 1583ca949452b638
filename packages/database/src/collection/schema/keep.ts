/** Checks the option `keep` of a collection, and gives it an index (KP1). */
import { equals } from "@distri/store/value/Compare"
import * as Options from "@distri/rpc/base/Options"
import type { Any } from "./Definition.ts"

export interface Bound {
  readonly newest: number
  readonly by: string
  readonly per?: string
}

const findIssue = Options.issueFinder<Bound>(
  "keep",
  { newest: true, by: Options.text, per: Options.text },
  // If a misspelled `per` were ignored, all groups would share one bound.
  { synonyms: { last: "newest", max: "newest", sort: "by", groupBy: "per" } }
)

export const wrongBound = (collection: string, issue: string) =>
  new TypeError(`the option keep of "${collection}" is wrong: ${issue}`)

/** Throws a `TypeError` for a malformed bound. The node checks its fields, so that browsers do not load that code. */
export const withBound = (definition: Pick<Any, "collection" | "indexes">, keep: Bound) => {
  const { collection, indexes } = definition
  const reject = (issue: string) => wrongBound(collection, issue)
  const { by, newest, per } = keep
  if (typeof keep !== "object") throw reject(`${usage}. To limit the age, use expires`)
  const issue = findIssue(keep)
  if (issue !== undefined) throw reject(issue)
  if (!Number.isSafeInteger(newest) || newest < 1)
    throw reject(`newest must be a whole number from 1; ${usage}`)
  if (!by) throw reject(`by must name the field that orders the documents; ${usage}`)
  const bound: Bound = { newest, by, ...(typeof per === "string" && { per }) }
  if (per === by || per === "_id")
    throw reject(`per must name a field that groups the documents, other than by and _id; ${usage}`)
  const keys = pathsOf(bound).filter((path) => path !== "_id")
  const name = `keep-${keys.join("-").replaceAll(/\W/g, "-")}`.slice(0, 64)
  return {
    declaredBound: bound,
    indexes: isIndexed(bound, indexes) ? indexes : [...indexes, { name, keys }]
  }
}

const usage = `write keep: { newest: 100, by: "at" }, and add per: "userId" to keep 100 for each user`

export const pathsOf = ({ by, per }: Bound) => (per === undefined ? [by] : [per, by])

/** Whether one of the indexes has the order of the bound. Every index ends with the id. */
export const isIndexed = (
  bound: Bound,
  indexes: ReadonlyArray<{ readonly keys: ReadonlyArray<string> }>
): boolean => {
  const paths = pathsOf(bound).filter((path) => path !== "_id")
  return paths.length === 0 || indexes.some(({ keys }) => equals(keys, paths))
}
