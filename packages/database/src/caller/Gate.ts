/**
 * The one place that decides who may use the documents of a collection (AC7 to AC11).
 *
 * Every way to them on a node asks `decide`: `db` in `functions/access/rules.ts`, a `Database` and a `Client` in
 * `gated.ts`, a gateway by `core/cloud/GateService.ts`. Programs outside the node have no actor. The option
 * `database` admits them or not, and the operator always.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Fields } from "@distri/store/value/Value"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Actor, Named, Place, Resolved } from "@distri/rpc/request/Actor"

/**
 * - `db`: in a run, which applies rules to reads and writes.
 * - `read`: one read through a client or a database. A rule can narrow it.
 * - `direct`: any other use of those. No rule could hold for it: only a commit validates what a rule has read.
 */
export type Door = "db" | "read" | "direct"

/** All documents, those that the actor's rules allow, or none. */
export type Decision = "all" | "ruled" | Error

export interface Use {
  readonly collection: string
  /** Whether the definition in use says `open`. */
  readonly needsNoRules?: boolean | undefined
}

export interface Options {
  /** Whether the node has rules, a lookup, accounts or a service with a user. It then denies by default (AC10). */
  readonly hasUsers: boolean
  /** Whether it has rules or a service with a user, and so protects all files (FI15). An `App` may have neither. */
  readonly protectsFiles?: boolean
  /** The collections for which the node has rules. */
  readonly ruled: ReadonlySet<string>
  /** Those that the node lists as `open`. */
  readonly open: Iterable<string>
  /** All that a node with users lists. It creates only those with their indexes. */
  readonly listed?: ReadonlySet<string> | undefined
  /** The names of the client keys that may vouch for a user. */
  readonly trusted: ReadonlySet<string>
  readonly warn: (message: string) => void
  /** The collections that a call would use. Undefined for a service that gives no access to documents. */
  readonly usedBy: (service: string, request: CallRequest) => Effect.Effect<Used> | undefined
}

export type Used = ReadonlyArray<string>

export type CallRequest =
  | { readonly payload: unknown }
  | { readonly data: unknown; readonly params: ReadonlyArray<string> }

/** What a user's rule `read` allows. */
export interface Visible {
  has(found: { readonly document: Fields }): boolean
  narrow<A extends { readonly filter?: Fields | undefined }>(request: A): A
}

/** In the place of a collection, for a use that may show any: a backup, the log, the payloads of jobs. */
export const anyCollection = "*"

export class Gate {
  readonly options: Options
  /** Evaluates a rule outside of any run. The node's functions set it, once it has a database. */
  visibleTo!: (
    actor: Named | Resolved,
    collection: string,
    place: Place
  ) => Effect.Effect<Visible, Unavailable>

  readonly #open: ReadonlySet<string>
  readonly #warned = new Set<string>()

  constructor(options: Options) {
    this.options = options
    this.#open = new Set(options.open)
  }

  /** Whether it may refuse anything. If not, clients and databases need not ask. */
  get isGuarding(): boolean {
    return this.options.hasUsers
  }

  /** Whether `decide` lets any actor use the whole collection, without a warning. */
  isOpenToAll({ collection, needsNoRules }: Use): boolean {
    const { listed, ruled } = this.options
    if (ruled.has(collection) || listed?.has(collection) === false) return false
    return needsNoRules === true || this.#open.has(collection)
  }

  decide(
    { collection, needsNoRules }: Use,
    door: Door,
    actor: Actor | undefined,
    place: Place
  ): Decision {
    const { hasUsers, listed, ruled } = this.options
    if (door === "db" && listed?.has(collection) === false && isOfProgram(collection))
      this.#warnUnlisted(place, collection)
    if (!hasUsers || actor?._tag === "System") return "all"
    if (!ruled.has(collection)) {
      if (needsNoRules || this.#open.has(collection) || isOfDistri(collection)) return "all"
      return undecided(place, collection)
    }
    if (actor === undefined) return lacksUser(place, collection, door)
    return door === "direct" ? cannotBeRuled(place, collection) : "ruled"
  }

  #warnUnlisted({ name }: Place, collection: string): void {
    if (this.#warned.has(collection)) return
    this.#warned.add(collection)
    this.options.warn(
      `${name} uses ${collection}, which is not in the option collections, so a new cloud would lack its indexes; list it there`
    )
  }
}

/** `CloudNode.layer` gives its own to its database. */
export const CurrentGate = Context.Reference("@distri/core/Gate", {
  defaultValue: () =>
    new Gate({
      ruled: new Set(),
      open: [],
      hasUsers: false,
      trusted: new Set(),
      warn: () => {},
      usedBy: () => undefined
    })
})

/** Jobs, events and the like; the tables of caches and limits; and what a gateway's probe of writes names. */
const isOfDistri = (collection: string) =>
  /^distri-(-|(cache|rate-limiter|health)$)/.test(collection)

const isOfProgram = (collection: string) => !/^(auth|distri)-/.test(collection)

const widen = "or wrap the code in asSystem(...) if it may use all documents"

export const decideCure =
  "add its rules(...) to the handlers, or give it the option open: true if every handler may use all its documents"

const undecided = ({ name }: Place, collection: string) => {
  if (collection === anyCollection)
    return new Error(
      `${name} calls a built-in service that shows or changes the data of all users; wrap that in asSystem(...)`
    )
  // Those of accounts must never be open.
  const cure = collection.startsWith("auth-")
    ? "add its rules(...) to the handlers"
    : `${decideCure}, and list it in collections`
  return new Error(
    `${name} uses ${collection}, which has no rules, and a node with users denies by default; ${cure}; ${widen}`
  )
}

/** `kind` is the key of the user who acts, if code has named one. */
export const lacksUser = ({ name }: Place, collection: string, door: Door, kind?: string) => {
  const way = door === "db" ? "" : " through a client or a database"
  const cure =
    kind === undefined
      ? "give its service a user that has rules, set a user with Me.as(user)"
      : `it acts as ${kind.replace("User/", "")}, so provide rules for that kind too`
  return new Error(
    `${name} cannot access ${collection}${way}: no rule covers the caller; ${cure}, ${widen}`
  )
}

const cannotBeRuled = ({ name }: Place, collection: string) =>
  new Error(
    `${name} uses ${collection} through a client or a database in a way that would skip its rules, which hold only for the get, read, stream, count, distinct and aggregate of the node's own; use db in a query, a mutation or transact, ${widen}`
  )
