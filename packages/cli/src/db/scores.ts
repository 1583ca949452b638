/** Lets `distri db find --fields` name `$score`, which no document stores (VE9). */
import * as Projection from "@distri/store/query/Projection"
import type { Query } from "@distri/store/query/Query"
import * as Near from "@distri/store/vector/Near"
import type { Fields } from "@distri/store/value/Value"

/** Returns the query to send, and the function that makes the output for each of its documents. */
export const withScores = (query: Query): { query: Query; show: (document: Fields) => Fields } => {
  const near = Near.parse(query.filter?.["$near"])
  const fields = query.projection && "include" in query.projection ? query.projection.include : []
  const others = fields.filter((path) => path !== "$score")
  const wanted = Projection.parse({ include: others.length > 0 ? others : ["_id"] })
  if (near._tag !== "Near" || others.length === fields.length || wanted._tag === "InvalidQuery")
    return { query, show: (document) => document }
  const isIncluded = others.some((path) => `${near.path.text}.`.startsWith(`${path}.`))
  return {
    query: { ...query, projection: { include: isIncluded ? others : [...others, near.path.text] } },
    show: (document) => ({ ...wanted.project(document), $score: Near.score(near, document) })
  }
}
