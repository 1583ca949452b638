/**
 * Remembers the definitions that are used on a node, and logs what the database lacks of them (DB65).
 *
 * A use only looks the definition up in a set. The comparison runs once a second. It stays quiet about what
 * `create` is about to add, while a build runs, and about a replica that is merely behind.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Builds from "@distri/store/state/Builds"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "../../collection/Collection.ts"
import { uniqueOnSupplied } from "../../collection/internal/upgrades/supplied.ts"
import {
  type Declared,
  declaredBy,
  describeMissing,
  type MissingIndex,
  missingIn
} from "../../protocol/MissingIndexes.ts"
import type { References } from "./references.ts"
import { missingBound } from "./bounds.ts"
import type { Reads } from "./reads.ts"
import type { Replica } from "./replica.ts"
import { systemPrefix } from "./systemCollections.ts"
import { interim } from "./transitions.ts"

export interface MissingIndexes {
  /** Notes a definition that this process uses. */
  readonly onUse: (definition: Declared) => undefined
  /** Notes the definition of a client, for ten minutes. A client that still uses it reports it again. */
  readonly report: (declared: Declared) => Effect.Effect<void>
  /** What this node's replica lacks at this moment. */
  readonly now: () => ReadonlyArray<MissingIndex>
  /** Of those, the ones that have lasted, and that the log has named. */
  readonly confirmed: () => ReadonlyArray<MissingIndex>
}

/** Returns an error if `db` would store duplicates in an unlisted collection, or return expired documents (DB88). */
export const findLacking = (
  { current, references }: Pick<Replica, "current"> & { readonly references: References },
  definition: Any,
  mayWrite: boolean
): Error | undefined => {
  const { collection: name } = definition
  if (references.listed.has(name) || name.startsWith(systemPrefix)) return undefined
  const collection = Tree.get(current().collections, name)
  if (collection === undefined) return undefined
  const { indexes, options } = Builds.definitionOf(collection)
  const stored = { ...options, indexes }
  const find = (declared: Declared) => {
    const { expires } = declared
    const unique = declared.indexes.filter((index) => mayWrite && index.unique && !isOfDb(index))
    return missingIn(stored, { collection: name, indexes: unique, ...(expires && { expires }) })[0]
  }
  // `db` enforces these itself (DB70).
  const isOfDb = (index: { readonly name: string }) =>
    uniqueOnSupplied(definition).some((each) => each.name === index.name)
  const missing = find(definition) && find(interim(stored, definition))
  return missing && new Error(`${describeMissing(missing)}\nOr list "${name}" in collections`)
}

const reportLifetimeMs = 600_000
const definitionsMax = 1000

/** `check` must run each second. */
export const make = ({ current }: Replica, { stateFor }: Reads) => {
  const seen = new WeakSet<Declared>()
  /** By their JSON, because a program may make equal definitions over and over. */
  const definitions = new Map<string, { declared: Declared; untilMs: number; typed?: Any }>()
  const bounded = new Map<string, Any>()
  /** By command: what the previous check has found, and what has been logged. */
  let suspected = new Map<string, MissingIndex>()
  const logged = new Set<string>()

  const add = (definition: Declared, untilMs: number): undefined => {
    if ("declaredBound" in definition) bounded.set(definition.collection, definition as Any)
    const declared = declaredBy(definition)
    if (declared === undefined) return
    const key = JSON.stringify(declared)
    const known = definitions.get(key)
    if (known !== undefined) known.untilMs = Math.max(known.untilMs, untilMs)
    else if (definitions.size < definitionsMax) definitions.set(key, { declared, untilMs })
    // With its schemas, a definition tells what is only missing until a migration ends (DB78).
    const entry = definitions.get(key)
    if (entry && "document" in definition && !entry.typed?.upgrades)
      entry.typed = definition as unknown as Any
  }

  const findIn = (state: State) => {
    const { builds, collections } = state
    const bounds = [...bounded.values()].flatMap((each) => missingBound(state, each) ?? [])
    const found = new Map(bounds.map((missing) => [missing.command, missing]))
    for (const { declared, typed } of definitions.values()) {
      const collection = Tree.get(collections, declared.collection)
      // A mutation creates a missing collection whole. `create` builds one index after the other.
      const isBuilding = builds.some(
        (build) => build._tag === "Running" && build.collection === declared.collection
      )
      if (collection === undefined || isBuilding) continue
      const { indexes, options } = Builds.definitionOf(collection)
      const stored = { ...options, indexes }
      for (const missing of missingIn(stored, typed ? interim(stored, typed) : declared))
        found.set(missing.command, missing)
    }
    return found
  }

  const check = Effect.gen(function* () {
    const nowMs = yield* Clock.currentTimeMillis
    for (const [key, { untilMs }] of definitions) if (untilMs < nowMs) definitions.delete(key)
    const earlier = suspected
    suspected = findIn(current())
    for (const command of logged) if (!suspected.has(command)) logged.delete(command)
    const due = [...suspected.keys()].filter((each) => earlier.has(each) && !logged.has(each))
    if (due.length === 0) return
    // Without options, the read is linearizable.
    for (const [command, missing] of findIn(yield* stateFor({}))) {
      if (!due.includes(command)) continue
      logged.add(command)
      yield* Effect.logWarning(describeMissing(missing))
    }
  })

  const now = () => [...findIn(current()).values()]
  const missingIndexes: MissingIndexes = {
    onUse: (definition) => {
      if (seen.has(definition)) return
      seen.add(definition)
      return add(definition, Infinity)
    },
    report: (declared) =>
      Effect.map(Clock.currentTimeMillis, (nowMs) => add(declared, nowMs + reportLifetimeMs)),
    now,
    confirmed: () => now().filter(({ command }) => logged.has(command))
  }
  return {
    ...missingIndexes,
    check: Effect.suspend(() =>
      definitions.size + bounded.size + logged.size === 0 ? Effect.void : Effect.ignore(check)
    )
  }
}
