/**
 * The cloud's deny list, with names such as `client/web` and `node/b`.
 *
 * The list comes from this node's copy of the database. Both ends of a connection check the list during the
 * handshake, and close an open connection when the other end's name is added (SE4).
 *
 * **Gotchas**
 *
 * The copy may be stale. After downtime, this node could reject a node that has since been allowed again,
 * possibly the leader that would deliver the update. A node that is not on its own copy of the list therefore
 * sends its database version in its hello, as `seen`. The receiver ignores an entry for the sender that was
 * added at or before that version, because the entry must have been removed since.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Identity } from "./Access.ts"
import { byDefault, denyListKey } from "./providedDenyList.ts"

/** A database version, and the id of the Raft log that it belongs to. */
export interface LogVersion {
  readonly log: string
  readonly version: number
}

interface Waiter {
  readonly remoteVersion: LogVersion | undefined
  readonly notify: () => void
}

export class DenyList {
  #deniedAtVersion: ReadonlyMap<string, number> = new Map()
  readonly #waitersByName = new Map<string, Set<Waiter>>()
  /**
   * Returns the version that this node has applied. While that is unknown, the result is undefined or has an
   * empty `log`. On a node, `enforceDenyList` assigns this function.
   */
  localVersion: () => LogVersion | undefined = () => undefined
  /** Opens when another node rejects this node because of the deny list. */
  readonly selfDenied = Latch.makeUnsafe(false)

  /**
   * Whether `name` is denied. `remoteVersion` comes from that node's hello. If it belongs to this node's log,
   * an entry that was added at or before that version is ignored (see the header).
   */
  has(name: string, remoteVersion?: LogVersion): boolean {
    const deniedAt = this.#deniedAtVersion.get(name)
    if (deniedAt === undefined) return false
    if (remoteVersion === undefined) return true
    const localVersion = this.localVersion()
    return localVersion?.log !== remoteVersion.log || remoteVersion.version < deniedAt
  }

  /** The `seen` field for the hello of this node, named `node`. Undefined if its own list denies it. */
  versionForHello(node: string): LogVersion | undefined {
    const localVersion = this.localVersion()
    return localVersion === undefined || localVersion.log === "" || this.has(nodeEntry(node))
      ? undefined
      : localVersion
  }

  /** Replaces the list. `deniedAtVersion` maps each name to the database version that added it. */
  set(deniedAtVersion: ReadonlyMap<string, number>): void {
    this.#deniedAtVersion = deniedAtVersion
    for (const [name, waiters] of this.#waitersByName)
      if (deniedAtVersion.has(name))
        for (const { notify, remoteVersion } of waiters) if (this.has(name, remoteVersion)) notify()
  }

  /** Completes when `has(name, remoteVersion)` becomes true. */
  awaitDenied(name: string, remoteVersion?: LogVersion): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.has(name, remoteVersion)) return resume(Effect.void)
      const waiters = this.#waitersByName.get(name) ?? new Set()
      const unsubscribe = () => {
        waiters.delete(waiter)
        if (waiters.size === 0 && this.#waitersByName.get(name) === waiters)
          this.#waitersByName.delete(name)
      }
      const notify = () => {
        unsubscribe()
        resume(Effect.void)
      }
      const waiter = { remoteVersion, notify }
      this.#waitersByName.set(name, waiters.add(waiter))
      return Effect.sync(unsubscribe)
    })
  }
}

/** The deny list for this process's connections. Empty by default. */
export const CurrentDenyList = /* @__PURE__ */ Context.Reference<DenyList>(denyListKey, {
  defaultValue: () => (byDefault.list ??= new DenyList())
})

/** The name by which a caller can be denied, if it has one. */
export const denyListName = (identity: Identity): string | undefined => {
  if (identity._tag === "Node") return nodeEntry(identity.node)
  return identity._tag === "Client" ? `client/${identity.name}` : undefined
}

/** The node's name on the deny list, as in `node/b`. */
export const nodeEntry = (node: string): string => `node/${node}`

/** The error message for a denied caller. */
export const denialMessage = (name: string): string =>
  `this cloud refuses ${name}, until it is allowed again: distri allow ${name}`
