/** Parses `$near`, and scores documents for it (VE3). */
import { parsePath, type Path, step } from "../filter/Path.ts"
import { isObject } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import type { Fields, Value } from "../value/Value.ts"
import { cosineTo, isVector, quantize, squareOf } from "./Vector.ts"

/**
 * Matches a document that has a vector of the same dimensions at `path`, if their cosine is at least `minScore`.
 *
 * @category models
 */
export interface Near {
  readonly _tag: "Near"
  readonly path: Path
  readonly vector: Uint8Array
  /** `vector · vector`. */
  readonly square: number
  readonly minScore: number
}

/** In place of a stored vector, a filter in JSON may have a list of numbers. @category constructors */
export const parse = (operand: unknown): Near | Issue.Issue => {
  const {
    field,
    minScore = -1,
    vector: given,
    ...others
  } = isObject(operand) ? operand : ({} as Fields)
  if (typeof field !== "string" || Object.keys(others).length > 0)
    return Issue.make("it takes { field, vector }, and an optional minScore")
  const path = parsePath(field)
  if (path._tag === "Issue") return Issue.make(path.issue, "field")
  if (typeof minScore !== "number" || Math.abs(minScore) > 1)
    return Issue.make("a score is a number from -1 to 1", "minScore")
  // Quantizing bytes can only fail here, and names the reason.
  const vector = isVector(given)
    ? new Uint8Array(given)
    : Array.isArray(given) || given instanceof Uint8Array
      ? quantize(given)
      : "it takes the bytes of a vector, or a list of numbers"
  if (typeof vector === "string") return Issue.make(vector, "vector")
  return { _tag: "Near", path, vector, square: squareOf(vector), minScore }
}

/** A path does not lead through a list, except by a position. @category getters */
export const vectorAt = (document: Fields, { segments }: Path): Uint8Array | undefined => {
  let value: Value | undefined = document
  for (const segment of segments)
    value = segment.index < 0 && Array.isArray(value) ? undefined : step(value, segment)
  return isVector(value) ? value : undefined
}

/** Null if the document has no such vector. @category getters */
export const score = ({ path, square, vector }: Near, document: Fields): number | null => {
  const stored = vectorAt(document, path)
  return stored?.length === vector.length ? cosineTo(vector, square, stored) : null
}

/** @category predicates */
export const matches = (near: Near, document: Fields): boolean =>
  near.minScore === -1
    ? vectorAt(document, near.path)?.length === near.vector.length
    : (score(near, document) ?? -1) >= near.minScore
