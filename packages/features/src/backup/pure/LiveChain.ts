/**
 * Decides which chain of a cloud is live (CB29). Restores, retention, the stale check, the shipper and the status all
 * take their order of chains from `rank`.
 *
 * A chain's number says when the chain began, but not whether it went on: a deposed leader may begin a chain while its
 * successor continues an earlier one. Both upload only committed entries, so the chain that reaches further is live.
 *
 * Positions are comparable only within an *era*. A cloud that abandons stored writes (CB24) uses their versions again,
 * and with a late clock also their times. Its marker ends the era of all chains up to the marked chain's number.
 */
import type { Chain, Segment } from "./ArchiveKeys.ts"
import type { Position } from "./StoredBackups.ts"

interface Listed extends Chain {
  readonly last: Segment | undefined
}

export interface Rank {
  /** The number of abandoned histories before this chain. */
  readonly era: number
  /** The cloud went on without the end of this chain. */
  readonly isAbandoned: boolean
  /** The chain that a leader continues, unless it is abandoned. It has a segment. */
  readonly isLive: boolean
}

/** The chains of `cloud`, the newest first: by era, then by the position of their ends, then by number. */
export const rank = <C extends Listed>(
  chains: ReadonlyArray<C>,
  cloud: string
): ReadonlyArray<C & Rank> => {
  const own = chains.filter((chain) => chain.cloud === cloud)
  const eraEnds = [...new Set(own.filter(({ endsEra }) => endsEra).map(({ number }) => number))]
  const sorted = own
    .map((chain) => ({ chain, era: eraEnds.filter((end) => end < chain.number).length }))
    .toSorted(
      (a, b) =>
        b.era - a.era ||
        compare(endOf(b.chain), endOf(a.chain)) ||
        b.chain.number - a.chain.number ||
        (a.chain.name < b.chain.name ? 1 : -1)
    )
  const uploaded = sorted.filter(({ chain }) => chain.last !== undefined)
  return sorted.map(({ chain, era }) => ({
    ...chain,
    era,
    isAbandoned: era < eraEnds.length && chain === uploaded.find((each) => each.era === era)?.chain,
    isLive: chain === uploaded[0]?.chain
  }))
}

export const of = <C extends Listed>(chains: ReadonlyArray<C>, cloud: string) =>
  rank(chains, cloud).find(({ isLive }) => isLive)

const endOf = ({ last, start }: Listed): Position => last?.to ?? start

/** Time goes first. Release 0.4.0 wrote no marker when a cloud was set back, but the new history has later times. */
const compare = (a: Position, b: Position) => a.time - b.time || a.index - b.index

export const isLater = (a: Position, b: Position): boolean => compare(a, b) > 0
