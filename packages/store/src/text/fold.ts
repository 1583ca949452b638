/**
 * Folds text for search: removes case and accents, so that "Émile", "EMILE" and "emile" are the same.
 *
 * `normalize` and `toLowerCase` follow the Unicode version of the runtime, which may differ between nodes.
 * So folding uses a fixed table (QA8). It maps each code point regardless of its neighbours, so a substring
 * folds to a substring of the folded text.
 */
import { unitsOf } from "../value/Ascii.ts"
import { isAscii } from "../value/Text.ts"
import * as Work from "../Work.ts"
import { foldTable } from "./foldTable.ts"

type Replacements = ReadonlyMap<number, string>

/** The code points from `first` to `last` become those from `target` on. None of them is ASCII. */
type Shift = readonly [first: number, last: number, target: number]

/** Returns a `fold` that also applies `shifts` to its result. @category constructors */
export const foldingWith = (shifts: ReadonlyArray<Shift>) => {
  let replacements: Replacements | undefined
  return (text: string): string => {
    // Reports the cost, so that a long scan can pause (see `Work.ts`).
    Work.spend(text.length)
    // ASCII case mapping is the same in every version of Unicode.
    if (unitsOf(text) !== undefined || isAscii(text)) return text.toLowerCase()
    return replace(text, (replacements ??= withShifts(loadReplacements(), shifts)))
  }
}

/** @category combinators */
export const fold: (text: string) => string = foldingWith([])

const withShifts = (replacements: Replacements, shifts: ReadonlyArray<Shift>): Replacements => {
  const shifted = new Map<number, string>()
  for (const [first, last, target] of shifts)
    for (let point = first; point <= last; point += 1)
      shifted.set(point, String.fromCodePoint(target + point - first))
  const all = new Map(shifted)
  for (const [point, folded] of replacements) all.set(point, replace(folded, shifted))
  return all
}

const replace = (text: string, replacements: Replacements): string => {
  let folded = ""
  let copiedTo = 0
  for (let at = 0, next = 0; at < text.length; at = next) {
    const codePoint = text.codePointAt(at)!
    next = at + (codePoint > 0xffff ? 2 : 1)
    const replacement = replacements.get(codePoint)
    if (replacement === undefined) continue
    folded += text.slice(copiedTo, at) + replacement
    copiedTo = next
  }
  return folded + text.slice(copiedTo)
}

/** Parses `foldTable`, whose header describes the format, and adds the Hangul syllables. */
const loadReplacements = () => {
  const loaded = new Map<number, string>()
  let last = 0
  for (const entry of foldTable.trim().replaceAll("\n", " ").split(" ")) {
    const [range = "", target = ""] = entry.split(":")
    const [distance = 0, further = 0] = range.split("+").map(parseHex)
    const first = last + distance
    last = first + further
    const codePoints = target === "" ? [] : target.split(",").map(parseHex)
    for (let offset = 0; first + offset <= last; offset += 1)
      loaded.set(first + offset, String.fromCodePoint(...codePoints.map((base) => base + offset)))
  }
  // A Hangul syllable folds to its initial consonant, vowel and optional final consonant (Unicode §3.12).
  let syllable = 0xac00
  for (let initial = 0x1100; initial <= 0x1112; initial += 1)
    for (let vowel = 0x1161; vowel <= 0x1175; vowel += 1) {
      loaded.set(syllable++, String.fromCharCode(initial, vowel))
      for (let final = 0x11a8; final <= 0x11c2; final += 1)
        loaded.set(syllable++, String.fromCharCode(initial, vowel, final))
    }
  return loaded
}

const parseHex = (digits: string) => Number.parseInt(digits, 16)
