/**
 * Splits folded text (`fold.ts`) into words, and words into the keys of a `$words` index.
 *
 * A word is a run of letters and digits. In scripts such as Chinese, only a dictionary could tell where words end.
 * There a run is *unspaced*: it has a key for each pair of characters, and a search finds any part of it.
 *
 * **Gotchas**
 *
 * This is a stored format, and part of language 4 (TX2). So it asks the runtime nothing: whatever the ranges here
 * do not list is a letter, also what a later Unicode adds.
 */
import { foldingWith } from "./fold.ts"
import { suffixAt, suffixLengthMax } from "./TextIndex.ts"
import { WordSet } from "./WordSet.ts"

const letter = 0
const separator = 1
const unspaced = 2
/** Belongs to the character before it. */
const continuation = 3

/** UTF-16 code units in hexadecimal. A later range overrides an earlier one. */
const ranges = [
  // Thai, Lao, Myanmar, Hangul, Khmer, kana and Han. Korean has spaces, but joins its particles to words.
  [unspaced, "e00-eff 1000-109f 1100-115f 1780-17ff 2e80-9fff f900-faff d840-d8bf"],
  [separator, "0-2f 3a-40 5b-60 7b-bf d7 f7 2b9-2ff"],
  // The punctuation of Armenian, Hebrew, Arabic, Indic scripts, Thai, Tibetan, Myanmar, Ethiopic and Khmer.
  [separator, "55a-55f 589-58a 5be 5c0 5c3 5f3-5f4 60c-60d 61b-61f 66a-66d 6d4 964-965"],
  [separator, "e3f e5a-e5b f04-f14 104a-104b 1360-1368 17d4-17db"],
  // General and East Asian punctuation, symbols and emoji.
  [separator, "2000-2bff 2e00-2e7f 3000-3004 3008-3020 3030 30a0 30fb"],
  [separator, "fd3e-fd3f fe10-fe6f ffe0-ffff d83c-d83e"],
  // The vowel and the final consonant of a Hangul syllable, and the second half of a surrogate pair.
  [continuation, "1160-11ff dc00-dfff"]
] as const

/**
 * Like `fold`, and also unifies what depends on the keyboard: ² and ³, Arabic, Persian, Devanagari and subscript
 * digits, the Persian kaf and yeh, and the two kana.
 *
 * @category combinators
 */
export const fold = foldingWith([
  [0xb2, 0xb3, 0x32],
  [0x660, 0x669, 0x30],
  [0x6f0, 0x6f9, 0x30],
  [0x966, 0x96f, 0x30],
  [0x2080, 0x2089, 0x30],
  [0x6a9, 0x6a9, 0x643],
  [0x6cc, 0x6cc, 0x64a],
  [0x30a1, 0x30f6, 0x3041]
])

let classes: Uint8Array | undefined

const classOf = (text: string, at: number) =>
  at < 0 || at >= text.length ? separator : (classes ??= loadClasses())[text.charCodeAt(at)]

/** Whether the code unit at `at`, if any, is part of a word in a script with spaces. @category predicates */
export const isLetterAt = (folded: string, at: number): boolean =>
  classOf(folded, startOf(folded, at)) === letter

/** Where the character with the code unit at `at` begins. */
const startOf = (folded: string, at: number): number => {
  let first = at
  while (classOf(folded, first) === continuation) first -= 1
  return first
}

/** @category predicates */
export const isUnspaced = (word: string): boolean => classOf(word, 0) === unspaced

/** Appends "wifi" for "wi-fi", and "dont" for "don't". @category combinators */
export const withJoined = (folded: string, signs = joiners): string => {
  let text = folded
  for (const joiner of signs)
    for (let at = folded.indexOf(joiner); at >= 0; at = folded.indexOf(joiner, at + 1)) {
      let [from, to] = [at, at + 1]
      while (isLetterAt(folded, from - 1)) from = startOf(folded, from - 1)
      while (classOf(folded, to) === letter || classOf(folded, to) === continuation) to += 1
      if (from < at && to > at + 1) text += ` ${folded.slice(from, at)}${folded.slice(at + 1, to)}`
    }
  return text
}

/** The signs between two words that an index also has as one. @category configuration */
export const joiners: ReadonlyArray<string> = ["-", "'", "’"]

/** The words and the unspaced runs, in order. @category getters */
export function* split(folded: string): Generator<string> {
  for (let start = 0, end = 0; start < folded.length; start = end) {
    end = endOfRun(folded, start)
    const kind = classOf(folded, start)
    if (kind === letter || kind === unspaced) yield folded.slice(start, end)
  }
}

/** Where the characters end that have the class of the one at `start`. */
const endOfRun = (folded: string, start: number): number => {
  const table = (classes ??= loadClasses())
  const kind = table[folded.charCodeAt(start)]
  let at = start + 1
  for (; at < folded.length; at += 1) {
    const next = table[folded.charCodeAt(at)]
    if (next !== kind && next !== continuation) break
  }
  return at
}

/** The ways to cut a word in two, as far as the first part has another key than the whole. @category getters */
export const cutsOf = (word: string): ReadonlyArray<readonly [string, string]> =>
  Array.from({ length: suffixAt(word, 0).length }, (_, at) => at)
    .filter((at) => at > 0 && classOf(word, at) === letter)
    .map((at) => [word.slice(0, at), word.slice(at)])

/** The start of a word. In an unspaced run, each character with the next, and the last one alone. @category getters */
export const keysOf = (word: string): ReadonlyArray<string> => {
  if (!isUnspaced(word)) return [suffixAt(word, 0)]
  const starts: Array<number> = []
  for (let at = 0; at < word.length; at += 1) if (classOf(word, at) === unspaced) starts.push(at)
  return starts.map((start, at) => suffixAt(word.slice(start, starts[at + 2]), 0))
}

/** The only key of a text that has too many. Every search examines such a text (TX4). @category models */
export const overflow = true

/** The distinct keys of `texts`, or undefined if they are more than `max`. @category getters */
export const keysOfAll = (
  texts: ReadonlyArray<string>,
  max: number
): ReadonlyArray<string> | undefined => {
  const keys = new WordSet()
  const table = (classes ??= loadClasses())
  for (const folded of texts)
    for (let start = 0, end = 0; start < folded.length; start = end) {
      const kind = table[folded.charCodeAt(start)]
      end = kind === letter || kind === unspaced ? endOfRun(folded, start) : start + 1
      if (kind === letter && end - start <= suffixLengthMax) keys.add(folded, start, end)
      else if (kind === letter || kind === unspaced)
        for (const key of keysOf(folded.slice(start, end))) keys.add(key, 0, key.length)
      if (keys.words.length > max) return undefined
    }
  return keys.words
}

const loadClasses = () => {
  const loaded = new Uint8Array(0x10000)
  for (const [value, list] of ranges)
    for (const range of list.split(" ")) {
      const [first = 0, last = first] = range.split("-").map((hex) => Number.parseInt(hex, 16))
      loaded.fill(value, first, last + 1)
    }
  return loaded
}
