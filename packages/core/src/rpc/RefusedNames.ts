/**
 * The cloud's deny list, with names such as `client/web` and `node/b`.
 *
 * The list comes from this node's copy of the database. Both ends of a connection check the list during the
 * handshake, and close an open connection when the other end's name is added (SE4).
 *
 * **Gotchas**
 *
 * The copy may be stale. After downtime, this node could reject a node that has since been allowed again,
 * possibly the leader that would deliver the update. Each node's hello (its handshake frame) therefore
 * includes its database version as `seen`, unless its own copy lists it as refused. The receiver ignores an
 * entry for that node from that version or earlier, because the entry must have been removed since.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Identity } from "./Access.ts"

/** A database version, and the id of the Raft log that it belongs to. @category models */
export interface Seen {
  readonly log: string
  readonly version: number
}

interface Waiter {
  readonly seen: Seen | undefined
  readonly notify: () => void
}

export class RefusedNames {
  #refusedAtVersion: ReadonlyMap<string, number> = new Map()
  readonly #waitersByName = new Map<string, Set<Waiter>>()
  /** The version that this node has applied. */
  own: () => Seen | undefined = () => undefined
  /** Opens when another node rejects this node because of the deny list. */
  readonly selfRefused = Latch.makeUnsafe(false)

  /** Whether `name` is refused. `seen` comes from that node's hello, and overrides entries up to its version. */
  has(name: string, seen?: Seen): boolean {
    const version = this.#refusedAtVersion.get(name)
    if (version === undefined || seen === undefined) return version !== undefined
    const own = this.own()
    return own?.log !== seen.log || seen.version < version
  }

  /** The `seen` field for the hello of the local node, `node`. Undefined if the local list refuses the node. */
  seenBy(node: string): Seen | undefined {
    const own = this.own()
    return own === undefined || own.log === "" || this.has(nodeName(node)) ? undefined : own
  }

  /** Replaces the list. `versions` maps each name to the database version at which it was refused. */
  set(versions: ReadonlyMap<string, number>): void {
    this.#refusedAtVersion = versions
    for (const [name, waiters] of this.#waitersByName)
      if (versions.has(name))
        for (const { notify, seen } of waiters) if (this.has(name, seen)) notify()
  }

  /** Completes when `has(name, seen)` becomes true. */
  until(name: string, seen?: Seen): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.has(name, seen)) return resume(Effect.void)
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
      const waiter = { seen, notify }
      this.#waitersByName.set(name, waiters.add(waiter))
      return Effect.sync(unsubscribe)
    })
  }
}

/** The deny list for this process's connections. Empty by default. @category references */
export const CurrentRefusedNames = Context.Reference<RefusedNames>(
  "@distri/core/rpc/RefusedNames",
  { defaultValue: () => new RefusedNames() }
)

/** The name by which a caller can be refused, if it has one. @category getters */
export const nameOf = (identity: Identity): string | undefined => {
  if (identity._tag === "Node") return nodeName(identity.node)
  return identity._tag === "Client" ? `client/${identity.name}` : undefined
}

/** The name by which a node can be refused. @category getters */
export const nodeName = (node: string): string => `node/${node}`

/** The error message for a refused caller. @category getters */
export const refusalOfName = (name: string): string =>
  `this cloud refuses ${name}, until it is allowed again: distri allow ${name}`
