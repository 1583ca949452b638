/**
 * The shapes of network partitions, and the links that each shape cuts. Used by `consensus/` and `program/`.
 */

export type PartitionShape =
  /** `nodes` on one side, all others on the other. */
  | "split"
  /** Messages from `nodes` to other machines are lost; messages in the opposite direction arrive. */
  | "oneWay"
  /** `nodes` form a ring in list order: among them, only neighbours reach each other. */
  | "ring"

export interface Partition {
  readonly shape: PartitionShape
  readonly nodes: ReadonlyArray<string>
}

/** Whether a partition cuts the link from one machine to another. */
export const isCut = ({ nodes, shape }: Partition, from: string, to: string): boolean => {
  const fromIndex = nodes.indexOf(from)
  const toIndex = nodes.indexOf(to)
  const hasFrom = fromIndex >= 0
  const hasTo = toIndex >= 0
  switch (shape) {
    case "split":
      return hasFrom !== hasTo
    case "oneWay":
      return hasFrom && !hasTo
    case "ring": {
      if (!hasFrom || !hasTo) return false
      const distance = Math.abs(fromIndex - toIndex)
      return distance > 1 && distance < nodes.length - 1
    }
  }
}
