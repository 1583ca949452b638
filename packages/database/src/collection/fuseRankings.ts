/** Merges the results of several searches by reciprocal rank fusion (RRF). */
import * as Options from "@distri/rpc/base/Options"

/** @category models */
export interface FusionOptions {
  /** The most documents to return. Default: all. */
  readonly limit?: number | undefined
  /** How much each ranking counts, in their order. Default: 1 for each. */
  readonly weights?: ReadonlyArray<number> | undefined
}

/** Keeps the first ranks from outweighing all others. Cormack, Clarke and Büttcher chose 60 (SIGIR 2009). */
const rankOffset = 60

const checkOptions = Options.checker<FusionOptions>("fuseRankings", {
  limit: Options.nonNegative,
  weights: Options.list
})

/**
 * Merges rankings whose scores are not comparable, such as those of `$search` and `$near`. Each lists its best document
 * first. A document gets `weight / (60 + rank)` from each ranking that has it, and the highest sum comes first.
 *
 * A document occurs once, as the first ranking that has it lists it. Equal sums keep that order too.
 *
 * @category combinators
 */
export const fuseRankings = <
  Rankings extends ReadonlyArray<ReadonlyArray<{ readonly _id: string }>>
>(
  rankings: Rankings,
  options: FusionOptions = {}
): Array<Rankings[number][number]> => {
  checkOptions(options)
  const { limit, weights = rankings.map(() => 1) } = options
  if (
    weights.length !== rankings.length ||
    !weights.every((weight) => weight >= 0 && weight < Infinity)
  )
    throw new RangeError(
      `fuseRankings needs a weight from 0 for each of its ${rankings.length} rankings`
    )
  const byId = new Map<string, { document: Rankings[number][number]; sum: number }>()
  for (const [which, ranking] of rankings.entries())
    for (const [at, document] of ranking.entries()) {
      const entry = byId.get(document._id) ?? { document, sum: 0 }
      entry.sum += weights[which]! / (rankOffset + at + 1)
      byId.set(document._id, entry)
    }
  return [...byId.values()]
    .toSorted((a, b) => b.sum - a.sum)
    .slice(0, limit)
    .map(({ document }) => document)
}
