/**
 * What else the text of a search may mean: a Korean syllable that is still being typed, and words that are joined in
 * another way than in the document (TX10).
 *
 * **Gotchas**
 *
 * Every release must apply a command alike, so only a read outside the log has variants. They must be found by the keys
 * that `Words.ts` stores: `query/wordAccess.ts` has a lookup for each thing that is added here.
 */
import { containsMax, searchWordsMax } from "../command/Limits.ts"
import * as Words from "./Words.ts"

/** A condition on the words of a document. @category models */
export type Term =
  | { readonly _tag: "Word"; readonly word: string; readonly isPrefix: boolean }
  | { readonly _tag: "All" | "Any"; readonly terms: ReadonlyArray<Term> }

/** Hyphens and apostrophes that an index does not join, as typesetters and other scripts write them. */
const otherJoiners = [..."\u2010\u2011\u2012\ufe63\u058a\u05be\u02bc\u02bb\u2018\u00b4\u05f3"]
const joiners = new Set([...Words.joiners, ...otherJoiners])

/** Folding removes it. */
const zeroWidthSpace = "\u200b"

/** Matches whatever the plain words of `text` match, and more. It must have a word. @category constructors */
export const of = (text: string): Term => {
  const readings = new Set([text, text.replaceAll(zeroWidthSpace, " ")])
  const compounds = Array.from(readings, compoundsOf).filter(({ length }) => length > 0)
  return combine("Any", compounds.map(termOf))
}

/** Like `Words.withJoined`, for the other hyphens and apostrophes. @category combinators */
export const withJoined = (folded: string): string => {
  const signs = otherJoiners.filter((sign) => folded.includes(sign))
  return signs.length === 0 ? folded : Words.withJoined(signs.reduce(withoutIdle, folded), signs)
}

const isHalf = (unit: number) => unit >= 0x1160 && unit <= 0x11ff

/** Half a Hangul syllable begins no word, so no key would lead to what `sign` joins there. */
const withoutIdle = (folded: string, sign: string): string => {
  const [first, ...others] = folded.split(sign)
  return first + others.map((part) => (isHalf(part.charCodeAt(0)) ? " " : sign) + part).join("")
}

/** Whether the term only asks for each of some words. @category predicates */
export const isPlain = (term: Term): boolean =>
  term._tag === "Word" || (term._tag === "All" && term.terms.every(isPlain))

const combine = (_tag: "All" | "Any", terms: ReadonlyArray<Term>): Term =>
  terms.length === 1 ? terms[0]! : { _tag, terms }

type Compounds = ReadonlyArray<ReadonlyArray<string>>

const termOf = (compounds: Compounds): Term => {
  const terms = compounds.map((parts, at) => {
    const isLast = at === compounds.length - 1
    const apart = parts.map((part, position) =>
      wordOf(part, isLast && position === parts.length - 1)
    )
    return parts.length === 1
      ? apart[0]!
      : combine("Any", [combine("All", apart), wordOf(parts.join(""), isLast)])
  })
  return combine("All", terms)
}

/** Groups the words that have one hyphen or apostrophe between them. */
const compoundsOf = (text: string): Compounds => {
  const folded = Words.fold(text).slice(0, containsMax)
  const compounds: Array<Array<string>> = []
  let end = 0
  for (const word of Array.from(Words.split(folded)).slice(0, searchWordsMax)) {
    const start = folded.indexOf(word, end)
    const last = compounds.at(-1)
    const isJoined = start === end + 1 && joiners.has(folded[end]!) && !Words.isUnspaced(word)
    if (isJoined && last !== undefined && !Words.isUnspaced(last[0]!)) last.push(word)
    else compounds.push([word])
    end = start + word.length
  }
  return compounds
}

const wordOf = (word: string, isPrefix: boolean): Term => {
  const endings = isPrefix ? (hangulEndings.get(word.at(-1)!) ?? []) : []
  const words = [word, ...endings.map((ending) => word.slice(0, -1) + ending)]
  return combine(
    "Any",
    words.map((each) => ({ _tag: "Word", word: each, isPrefix }))
  )
}

// The letters of Hangul, each list in the order of its jamo in Unicode (§3.12). Two letters are two keystrokes.
const initials = "ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ"
const vowels = "ㅏ ㅐ ㅑ ㅒ ㅓ ㅔ ㅕ ㅖ ㅗ ㅗㅏ ㅗㅐ ㅗㅣ ㅛ ㅜ ㅜㅓ ㅜㅔ ㅜㅣ ㅠ ㅡ ㅡㅣ ㅣ".split(
  " "
)
const finals =
  "ㄱ ㄲ ㄱㅅ ㄴ ㄴㅈ ㄴㅎ ㄷ ㄹ ㄹㄱ ㄹㅁ ㄹㅂ ㄹㅅ ㄹㅌ ㄹㅍ ㄹㅎ ㅁ ㅂ ㅂㅅ ㅅ ㅆ ㅇ ㅈ ㅊ ㅋ ㅌ ㅍ ㅎ".split(
    " "
  )

const initialOf = (keys: string) => String.fromCharCode(0x1100 + initials.indexOf(keys))
const vowelOf = (keys: string) => String.fromCharCode(0x1161 + vowels.indexOf(keys))
const finalOf = (keys: string) => String.fromCharCode(0x11a8 + finals.indexOf(keys))
const longer = (all: ReadonlyArray<string>, keys: string) =>
  all.filter((each) => each !== keys && each.startsWith(keys))

/**
 * What the next keystroke may make of the last letter. A lone consonant begins a syllable. A vowel or a final consonant
 * gets a second part, as 고 becomes 과. Or that consonant moves to the next syllable, as 반 becomes 바나.
 */
const hangulEndings = new Map<string, ReadonlyArray<string>>([
  ...Array.from(initials, (keys) => [keys, [initialOf(keys)]] as const),
  ...vowels.map((keys) => [vowelOf(keys), longer(vowels, keys).map(vowelOf)] as const),
  ...finals.map((keys) => {
    const moved = (keys.length > 1 ? finalOf(keys[0]!) : "") + initialOf(keys.at(-1)!)
    return [finalOf(keys), [moved, ...longer(finals, keys).map(finalOf)]] as const
  })
])
