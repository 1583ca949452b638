/**
 * Decides from the digests of several nodes whether a replica is right, and which may replace one that is not
 * (DB51, DB53). The nodes that are asked are the *panel*. Those that are down or damaged
 * count in its size, and have no vote.
 */

/** The hash of a node's database at one version. */
export interface Digest {
  readonly version: number
  readonly digest: string
}

export interface Vote {
  readonly node: string
  /** The newest first. */
  readonly digests: ReadonlyArray<Digest>
}

export type Verdict =
  /** A majority has the same digest. */
  | { readonly _tag: "Confirmed"; readonly version: number }
  /** Too few nodes have a version in common with this one, and none of them differs. */
  | { readonly _tag: "Unconfirmed" }
  /** The `others` have a different digest. They are a majority only in `Outvoted`. */
  | {
      readonly _tag: "Outvoted" | "Disputed"
      readonly version: number
      readonly others: ReadonlyArray<string>
    }

/** The newest version that tells anything decides. `votes` includes `own`, if that node is on the panel. */
export const judge = (own: Vote, votes: ReadonlyArray<Vote>, panelSize: number): Verdict => {
  let dispute: Verdict | undefined
  for (const { digest, version } of own.digests) {
    const byDigest = nodesByDigest(votes, version)
    const [agreed, majority] = [...byDigest].find(([, { length }]) => 2 * length > panelSize) ?? []
    // A majority that agrees with this node at an older version says nothing about a later difference.
    if (agreed === digest) return dispute ?? { _tag: "Confirmed", version }
    if (majority !== undefined) return { _tag: "Outvoted", version, others: majority }
    const others = [...byDigest].flatMap(([each, nodes]) => (each === digest ? [] : nodes))
    if (others.length > 0) dispute ??= { _tag: "Disputed", version, others }
  }
  return dispute ?? { _tag: "Unconfirmed" }
}

/** The nodes whose replica may replace a damaged one: a majority confirms it, or nobody contradicts it. */
export const sources = (votes: ReadonlyArray<Vote>, panelSize: number): ReadonlyArray<string> =>
  votes
    .filter((vote) => ["Confirmed", "Unconfirmed"].includes(judge(vote, votes, panelSize)._tag))
    .map(({ node }) => node)

const nodesByDigest = (votes: ReadonlyArray<Vote>, version: number) => {
  const groups = new Map<string, ReadonlyArray<string>>()
  for (const { digests, node } of votes) {
    const found = digests.find((each) => each.version === version)
    if (found !== undefined) groups.set(found.digest, [...(groups.get(found.digest) ?? []), node])
  }
  return groups
}

/** Running nodes fill a panel up to this size. */
const panelSize = 5

/**
 * The members of the log, and then the other running nodes by name. Learners and replicas count too, or the one
 * voter of two nodes would be a majority by itself.
 */
export const panelOf = (
  members: ReadonlyArray<string>,
  running: ReadonlyArray<string>
): ReadonlyArray<string> =>
  [...new Set([...members, ...running.toSorted()])].slice(0, Math.max(panelSize, members.length))
