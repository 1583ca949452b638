/**
 * Parses `$search`, and scores documents for it.
 *
 * The score is BM25's saturating term frequency, summed over words and fields: repeats count less and less, and a
 * short field, such as a title, counts more than a long one. It leaves out how rare a word is in the collection, or
 * else every write would reorder every live result. It uses only arithmetic that IEEE 754 defines exactly, because
 * all nodes must agree on the order (TX3).
 *
 * A document that has the plain words scores the same with and without variants. So a cursor means the same in a query,
 * in a mutation, and on a node of another release.
 */
import { containsMax, indexPathsMax, searchWordsMax } from "../command/Limits.ts"
import { parsePath, some, type Path } from "../filter/Path.ts"
import { isObject } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import type { Fields } from "../value/Value.ts"
import * as Variants from "./Variants.ts"
import * as Words from "./Words.ts"

/** Matches a document that has each of the `words` at one of the `paths`. @category models */
export interface Search {
  readonly _tag: "Search"
  readonly paths: ReadonlyArray<Path>
  /** Folded. The last is a prefix. Without any, nothing matches. */
  readonly words: ReadonlyArray<string>
  /** Only outside the log: a document that has these matches too (TX10). */
  readonly variants?: Variants.Term
}

/** @category constructors */
export const parse = (operand: unknown, hasVariants = false): Search | Issue.Issue => {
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
  return {
    _tag: "Search",
    paths,
    words: [...new Set(words.slice(0, -1)), ...words.slice(-1)],
    ...(hasVariants && words.length > 0 && { variants: Variants.of(text) })
  }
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

const computeScore = ({ paths, variants, words }: Search, document: Fields): number => {
  const texts = paths.map((path) => textAt(document, path))
  const plain = sumOfAll(words, (word, at) => scoreOfWord(texts, word, at === words.length - 1))
  if (plain > 0 || variants === undefined) return plain
  const joined = texts.map(Variants.withJoined)
  if (Variants.isPlain(variants) && joined.every((text, at) => text === texts[at])) return 0
  // As a prefix does, a variant counts half.
  return scoreOfTerm(joined, variants) / 2
}

/** 0 if any part is 0. */
const sumOfAll = <A>(parts: ReadonlyArray<A>, scoreOf: (part: A, at: number) => number): number => {
  let total = 0
  for (let at = 0; at < parts.length; at += 1) {
    const ofPart = scoreOf(parts[at]!, at)
    if (ofPart === 0) return 0
    total += ofPart
  }
  return total
}

const scoreOfTerm = (texts: ReadonlyArray<string>, term: Variants.Term): number => {
  if (term._tag === "Word") return scoreOfWord(texts, term.word, term.isPrefix)
  const scoreOf = (each: Variants.Term) => scoreOfTerm(texts, each)
  return term._tag === "All" ? sumOfAll(term.terms, scoreOf) : Math.max(...term.terms.map(scoreOf))
}

const scoreOfWord = (texts: ReadonlyArray<string>, word: string, isPrefix: boolean): number => {
  let total = 0
  for (const text of texts) {
    const count = countIn(text, word, isPrefix)
    total += count / (count + 1 + text.length / 100)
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
