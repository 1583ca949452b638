/** The texts and searches of `search.ts`: 40 words each, out of 50,000 whose frequencies follow Zipf's law. */
import type { Load } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { times } from "../limits/operations.ts"

export const pageSize = 20

/** `typical`: two words of one text, but none of the 100 commonest. `common`: two of those 100. */
export const tasks = ["typical", "common"]

let seed = 1
const random = () => (seed = (seed * 48_271) % 0x7fff_ffff) / 0x7fff_ffff
const below = (max: number) => Math.floor(random() * max)
const letter = () => String.fromCharCode(97 + below(26))

export const draw = () => {
  const vocabulary = times(50_000, () => times(3 + below(7), letter).join(""))
  const word = () => vocabulary[Math.floor(vocabulary.length ** random()) - 1]!
  const texts = times(100_000, (n) => ({
    _id: `${n}`.padStart(22, "0"),
    subject: times(5, word).join(" "),
    body: times(35, word).join(" ")
  }))
  const common = vocabulary.slice(0, 100)
  const rarer = (n: number) => texts[n]!.body.split(" ").filter((each) => !common.includes(each))
  const searches: Record<string, Array<Array<string>>> = {
    typical: times(20_000, (n) => rarer(n).slice(0, 2)),
    common: times(20_000, () => times(2, () => common[below(100)]!))
  }
  return { searches, texts }
}

/** Checks the ids that `find` returns against a plain scan, and returns a contender's run. */
export const measure = async (
  { searches, texts }: ReturnType<typeof draw>,
  indexBytes: number,
  find: (words: Array<string>) => Promise<Array<string>>
) => {
  for (const words of tasks.flatMap((task) => searches[task]!.slice(0, 5))) {
    const parts = [` ${words[0]} `, ` ${words[1]}`]
    const matches = texts.filter(({ body, subject }) =>
      parts.every((part) => ` ${subject} ${body} `.includes(part))
    )
    const found = await find(words)
    const right = matches.filter(({ _id }) => found.includes(_id))
    if (right.length < found.length || found.length !== Math.min(pageSize, matches.length))
      throw new Error(`the result for "${words.join(" ")}" is wrong`)
  }
  let turn = 0
  return async (load: Load) => {
    const all = searches[load.task!]!
    const run = await loopPromise(() => find(all[turn++ % all.length]!))(load)
    return { ...run, extraMetrics: { megabytes: indexBytes / 1e6 } }
  }
}
