/**
 * Parses `$search`, and scores documents for it.
 *
 * The score is BM25's saturating term frequency, summed over words and fields: repeats count less and less, and a
 * short field, such as a title, counts more than a long one. It leaves out how rare a word is in the collection, or
 * else every write would reorder every live result. It uses only arithmetic that IEEE 754 defines exactly, because
 * all nodes must agree on the order (TX3).
 */
import { containsMax, indexPathsMax, searchWordsMax } from "../command/Limits.ts"
import { parsePath, some, type Path } from "../filter/Path.ts"
import { isObject } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import type { Fields } from "../value/Value.ts"
import * as Words from "./Words.ts"

/** Matches a document that has each of the `words` at one of the `paths`. @category models */
export interface Search {
  readonly _tag: "Search"
  readonly paths: ReadonlyArray<Path>
  /** Folded. The last is a prefix. Without any, nothing matches. */
  readonly words: ReadonlyArray<string>
}

/** @category constructors */
export const parse = (operand: unknown): Search | Issue.Issue => {
  const { fields, text, ...others } = isObject(operand) ? operand : ({} as Fields)
  if (typeof text !== "string" || !isPathList(fields) || Object.keys(others).length > 0)
    return Issue.make(
      `it takes a text and one to ${indexPathsMax} paths, as in { text: "red fox", fields: ["title"] }`
    )
  const paths: Array<Path> = []
  for (const field of new Set(fields)) {
    const path = parsePath(field)
    if (path._tag === "Issue") return Issue.make(path.issue, "fields")
    paths.push(path)
  }
  // A user may paste a paragraph. Its start finds it, also if that ends inside a word.
  const words = Array.from(Words.split(Words.fold(text).slice(0, containsMax))).slice(
    0,
    searchWordsMax
  )
  return { _tag: "Search", paths, words: [...new Set(words.slice(0, -1)), ...words.slice(-1)] }
}

const isPathList = (fields: unknown): fields is ReadonlyArray<string> =>
  Array.isArray(fields) &&
  fields.length > 0 &&
  fields.length <= indexPathsMax &&
  fields.every((field) => typeof field === "string")

/** The strings at `path`, also those in an array, as one folded text. @category getters */
export const textAt = (document: Fields, { segments }: Path): string => {
  let text = ""
  some(document, segments, 0, (reached) => {
    for (const value of Array.isArray(reached) ? reached : [reached])
      if (typeof value === "string") text = text === "" ? value : `${text} ${value}`
    return false
  })
  return Words.withJoined(Words.fold(text))
}

/** A sort asks for the score of the document that its filter has just tested. */
const tested = { search: {}, document: {}, score: 0 }

/** @category predicates */
export const matches = (search: Search, document: Fields): boolean => {
  tested.score = computeScore(search, document)
  tested.search = search
  tested.document = document
  return tested.score > 0
}

/** Above 0 if, and only if, the document matches. @category getters */
export const score = (search: Search, document: Fields): number =>
  tested.search === search && tested.document === document
    ? tested.score
    : computeScore(search, document)

const computeScore = ({ paths, words }: Search, document: Fields): number => {
  const texts = paths.map((path) => textAt(document, path))
  let total = 0
  for (let at = 0; at < words.length; at += 1) {
    let ofWord = 0
    for (const text of texts) {
      const count = countIn(text, words[at]!, at === words.length - 1)
      ofWord += count / (count + 1 + text.length / 100)
    }
    if (ofWord === 0) return 0
    total += ofWord
  }
  return total
}

/** A word that only begins with a prefix counts half. Far faster than splitting the text. */
const countIn = (text: string, word: string, isPrefix: boolean): number => {
  let count = 0
  for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + word.length))
    if (Words.isUnspaced(word)) count += 1
    else if (Words.isLetterAt(text, at - 1)) continue
    else if (!Words.isLetterAt(text, at + word.length)) count += 1
    else if (isPrefix) count += 0.5
  return count
}
