/** Orders the nodes for a key, by rendezvous hashing. The order is a wire format. */
import * as Fingerprint from "@distri/store/value/Fingerprint"

/** The first of the result is in charge of `key`. */
export const ranked = (nodes: ReadonlyArray<string>, key: string): Array<string> =>
  nodes
    .map((node) => ({ node, rank: Fingerprint.of(`${node} ${key}`) }))
    .toSorted((one, other) => other.rank - one.rank || (one.node < other.node ? -1 : 1))
    .map(({ node }) => node)
