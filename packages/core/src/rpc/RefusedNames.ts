/**
 * The names that a cloud refuses, as this node knows them: `client/web`, `node/b`.
 *
 * They come from this node's copy of the database. Both ends of a connection look here before they serve
 * it, and hear of a name that is refused while it is open (SE4).
 *
 * **Gotchas**
 *
 * The copy may be old: a node that was away would refuse one that was allowed meanwhile, perhaps the very
 * one that leads the log and could tell it. So a node says in its hello up to where it has applied the log
 * without being refused, and a refusal before that does not count. A node that was refused cannot say so.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Identity } from "./Access.ts"

/** A version of the database, in its log. @category models */
export interface Seen {
  readonly log: string
  readonly version: number
}

interface Waiting {
  readonly seen: Seen | undefined
  readonly cut: () => void
}

export class RefusedNames {
  #versions: ReadonlyMap<string, number> = new Map()
  readonly #waiting = new Map<string, Set<Waiting>>()
  /** The version that this node has applied. */
  own: () => Seen | undefined = () => undefined
  /** Open once another node has refused this one by its name. */
  readonly selfRefused = Latch.makeUnsafe(false)

  /** Whether `name` is refused. `seen`: up to where a node of this name says that it is not. */
  has(name: string, seen?: Seen): boolean {
    const version = this.#versions.get(name)
    if (version === undefined || seen === undefined) return version !== undefined
    const own = this.own()
    return own?.log !== seen.log || seen.version < version
  }

  /** What the node `node` says in its hello: up to where its copy does not refuse it. */
  seenBy(node: string): Seen | undefined {
    const own = this.own()
    return own === undefined || own.log === "" || this.has(nodeName(node)) ? undefined : own
  }

  /** All names that are refused, each with the version of its refusal. */
  set(versions: ReadonlyMap<string, number>): void {
    this.#versions = versions
    for (const [name, all] of this.#waiting)
      if (versions.has(name)) for (const { cut, seen } of all) if (this.has(name, seen)) cut()
  }

  /** Ends when `name` is refused. `seen`: see `has`. */
  until(name: string, seen?: Seen): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.has(name, seen)) return resume(Effect.void)
      const all = this.#waiting.get(name) ?? new Set()
      const leave = () => {
        all.delete(waiting)
        if (all.size === 0 && this.#waiting.get(name) === all) this.#waiting.delete(name)
      }
      const cut = () => {
        leave()
        resume(Effect.void)
      }
      const waiting = { seen, cut }
      this.#waiting.set(name, all.add(waiting))
      return Effect.sync(leave)
    })
  }
}

/** What the connections of this process go by. Default: no name is refused. @category references */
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

/** What a refused caller hears. @category getters */
export const refusalOfName = (name: string): string =>
  `this cloud refuses ${name}, until it is allowed again: distri allow ${name}`
