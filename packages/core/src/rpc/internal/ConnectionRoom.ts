import type { Proof } from "../../transport/Proof.ts"

/** Clients without a key that are connected at once. */
const anonymousMax = 256
/** Connections that only nodes get. */
const keptForNodes = 64

/**
 * Counts the connections of a node that has a key, so that callers without a key leave room for
 * the others, and clients for nodes. Without a key all are `Local`, and alike.
 */
export class ConnectionRoom {
  readonly #connectionsMax: number
  #anonymous = 0
  #clients = 0

  constructor(connectionsMax: number) {
    this.#connectionsMax = connectionsMax
  }

  /** Why there is no room for one more, or nothing: then it counts until it has left. */
  enter({ _tag }: Proof): string | undefined {
    if (_tag === "Local" || _tag === "Node") return undefined
    if (_tag === "Nothing" && this.#anonymous >= anonymousMax)
      return `${anonymousMax} clients without a key are connected, and a node takes no more; use a client key`
    if (this.#clients >= this.#connectionsMax - keptForNodes)
      return "this node has as many clients as it takes; the rest of its connections is for nodes"
    this.#clients++
    if (_tag === "Nothing") this.#anonymous++
    return undefined
  }

  leave({ _tag }: Proof): void {
    if (_tag === "Local" || _tag === "Node") return
    this.#clients--
    if (_tag === "Nothing") this.#anonymous--
  }
}
