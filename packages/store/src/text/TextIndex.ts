/**
 * Defines the index paths that serve text search. Each is a field's path with one more segment.
 *
 * - `name.$folded` holds the text without case and accents (`fold.ts`). `$startsWith` is a range scan on it.
 * - `name.$suffixes` holds the first characters of each suffix of the folded text, like a suffix array. Every
 *   substring is a prefix of some suffix, so `$contains` is a range scan on it.
 * - `name.$words` holds its words (`Words.ts`), for `$search`. Several such paths make one set of words.
 *
 * `name.$vector` has the same form. It holds the dimensions of a vector, for `$near` (`query/vectorAccess.ts`).
 *
 * No field name begins with `$`, so the path alone identifies a text index. Commands and snapshots store it
 * like any other index path.
 */
import { indexEntriesMax } from "../command/Limits.ts"
import type { Value } from "../value/Value.ts"
import { fold } from "./fold.ts"

/** @category models */
export type Kind = "$folded" | "$suffixes" | "$words"

const kinds: ReadonlyArray<Kind> = ["$folded", "$suffixes", "$words"]

/**
 * How many UTF-16 code units of a suffix or a word are indexed. A longer search text is looked up by its start, and the
 * filter checks the rest.
 */
export const suffixLengthMax = 16

/** Undefined for an ordinary path. @category getters */
export const kindOf = (path: string): Kind | undefined =>
  kinds.find((kind) => path.endsWith(`.${kind}`))

/** An index has its `$words` paths last. @category predicates */
export const hasWords = (paths: ReadonlyArray<string>): boolean =>
  paths[paths.length - 1]!.endsWith(".$words")

/** @category predicates */
export const isVectorPath = (path: string): boolean => path.endsWith(".$vector")

/** The path of the indexed field. @category getters */
export const fieldOf = (path: string): string =>
  kindOf(path) === undefined && !isVectorPath(path) ? path : path.slice(0, path.lastIndexOf("."))

/** The value as a `$folded` index stores it. A missing value counts as null. @category getters */
export const foldValue = (value: Value = null): Value =>
  typeof value === "string" ? fold(value) : value

/**
 * The entries of a `$suffixes` index for the strings among `values`. One per folded character. Returns
 * undefined if that makes more than `indexEntriesMax`.
 *
 * @category getters
 */
export const suffixesOf = (values: ReadonlyArray<Value | undefined>): Array<string> | undefined => {
  const suffixes: Array<string> = []
  for (const value of values) {
    if (typeof value !== "string") continue
    const folded = fold(value)
    let at = 0
    for (const character of folded) {
      if (suffixes.push(suffixAt(folded, at)) > indexEntriesMax) return undefined
      at += character.length
    }
  }
  return suffixes
}

/** The indexed part of the suffix that begins at `at`. Never splits a surrogate pair. @category getters */
export const suffixAt = (folded: string, at: number): string => {
  const end = at + suffixLengthMax
  return folded.slice(at, (folded.codePointAt(end - 1) ?? 0) > 0xffff ? end + 1 : end)
}
