/**
 * Lists the names that a user may have meant, for a set that is too large to list, but that can look names up.
 * `similarName.ts` is for a small set.
 */

const separators = ["-", "_", ".", ":", " "]
const characters = [...separators, ..."abcdefghijklmnopqrstuvwxyz"]
/** A longer name was pasted, not typed. */
const typedLengthMax = 24

/**
 * Returns the names that differ from `name` in case, separators or one typo: fewer than 1,700. No digit changes,
 * because `order-17` is not a typo of `order-18`.
 */
export const nearNames = (name: string): ReadonlyArray<string> => {
  const trimmed = name.trim()
  const lower = trimmed.toLowerCase()
  const cases = [trimmed, lower, trimmed.toUpperCase(), lower.replace(/^./, (c) => c.toUpperCase())]
  const variants = cases.flatMap((each) => [
    each,
    ...["", ...separators].map((separator) => each.replaceAll(/[-_.: ]/g, separator))
  ])
  const typos = trimmed.length <= typedLengthMax ? typosOf(trimmed) : []
  return [...new Set([...variants, ...typos])].filter(
    (near) => near !== name && near !== "" && numbersOf(near) === numbersOf(name)
  )
}

const numbersOf = (name: string) => name.match(/\d+/g)?.join()

/** Each deletion, swap of neighbours, insertion and replacement. */
const typosOf = (name: string): ReadonlyArray<string> =>
  Array.from({ length: name.length + 1 }, (_, at) => {
    const [before, after] = [name.slice(0, at), name.slice(at + 1)]
    return [
      before + after,
      before + after.charAt(0) + name.charAt(at) + after.slice(1),
      ...characters.flatMap((each) => [before + each + name.slice(at), before + each + after])
    ]
  }).flat()
