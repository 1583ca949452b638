/**
 * Recognises the words that a check has invented: the name of a field and a number, as in `title12`, and the content
 * of an upload. No program makes up such a word, so it shows where a text is from, whichever way it has taken.
 */
import type { Call } from "../script/Script.ts"
import type { Leaf } from "./documents.ts"

const contentStem = "upload"

/** Each upload has a word of its own, which a search can find and a leak shows. */
export const contentOf = ({ id = 0 }: Partial<Call>): string => `${contentStem}${id}`

/** A shorter one may be part of a random id. */
const lengthMin = 5

const stemOf = (key: string) => key.replaceAll(/[^a-z]/gi, "").toLowerCase() || "value"

export class Marks {
  private readonly stems = new Set([contentStem])
  private readonly words = new Set<string>()

  /** Takes in the payload of a call. */
  learn(payload: ReadonlyArray<Leaf>): void {
    for (const { key, value } of payload) {
      const [word = "", stem] = /([a-z]+)\d+/.exec(String(value)) ?? []
      if (stem !== stemOf(key) || word.length < lengthMin) continue
      this.stems.add(stem)
      this.words.add(word)
    }
  }

  /** Whether callers choose the text of such a field. */
  isFree(key: string): boolean {
    return this.stems.has(stemOf(key))
  }

  /** In any letter case. */
  within(leaves: ReadonlyArray<Leaf>): ReadonlyArray<string> {
    const text = leaves.map(({ value }) => (typeof value === "string" ? value : "")).join(" ")
    const found = text.toLowerCase().match(new RegExp(`(${[...this.stems].join("|")})\\d+`, "g"))
    return [...new Set(found)].filter(
      (word) => this.words.has(word) || word.startsWith(contentStem)
    )
  }
}
