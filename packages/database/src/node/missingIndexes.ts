/**
 * Remembers the definitions that are used on a node, and logs what the database lacks of them (DB65).
 *
 * A use only looks the definition up in a set. The comparison runs once a second. It stays quiet about what
 * `create` is about to add, while a build runs, and about a replica that is merely behind.
 */
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { State } from "@distri/store/state/State"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Any } from "../collection/schema/Definition.ts"
import { uniqueOnSupplied } from "../collection/upgrades/supplied.ts"
import type { OnUse } from "../collection/uses.ts"
import type { Description } from "../protocol/Documents.ts"
import {
  type Declared,
  declaredBy,
  describeMissing,
  missingIn,
  type MissingIndex,
  refusalIn,
  Relied,
  restrictionsOf
} from "../protocol/MissingIndexes.ts"
import { prefix } from "./pure/Declarations.ts"
import type { References } from "./references/references.ts"
import { missingBound } from "./bounds/bounds.ts"
import type { Reads } from "./reads/reads.ts"
import type { Replica } from "./replica/replica.ts"
import { systemPrefix } from "./replica/systemCollections.ts"
import { interim, storedIn } from "./upgrades/transitions.ts"

export interface MissingIndexes {
  /** Notes a definition that this process uses. */
  readonly onUse: (definition: Declared) => undefined
  /** Returns what refuses a client's uses. Notes an incomplete definition for ten minutes, until the next report. */
  readonly report: (declared: Declared) => Effect.Effect<ReadonlyArray<MissingIndex>>
  /**
   * Gives the reason to refuse a request with this `reliedHeader`, or returns undefined if there can be none. With
   * `timeout`, it knows every change that has been acknowledged.
   */
  readonly findRefusal: (
    relied: string,
    timeout?: Duration.Input
  ) => Effect.Effect<string | undefined, Unavailable> | undefined
  /** What this node's replica lacks at this moment. */
  readonly now: () => ReadonlyArray<MissingIndex>
  /** Of those, the ones that have lasted, and that the log has named. */
  readonly confirmed: () => ReadonlyArray<MissingIndex>
}

/** The nodes are moving an index or the expiry to another field (DB78). */
const isInterim = (stored: Description, { indexes }: Declared) =>
  stored.indexes.some(
    ({ keys, name }) =>
      name.startsWith(prefix) ||
      indexes.some(
        (index) =>
          index.name === name &&
          `${keys}` !== `${index.keys}` &&
          `${keys}`.replaceAll(".$sparse", "") === `${index.keys}`
      )
  )

/** With its schemas, a definition tells what is only missing until a migration ends. */
const neededNow = (stored: Description, definition: Declared): Declared =>
  "document" in definition
    ? interim(stored, definition as unknown as Any)
    : isInterim(stored, definition)
      ? { collection: definition.collection, indexes: [] }
      : definition

const none: ReadonlyArray<MissingIndex> = []

/** Whether the node's own declaration decides. A client's definition may be of another release, so it always does then. */
const isListed = ({ listed }: References, definition: Declared) => {
  const own = listed.get(definition.collection)
  if (own === undefined) return false
  if (own === definition || !("document" in definition)) return true
  return missingIn(own, restrictionsOf(definition)).length === 0
}

/** The restrictions that an unlisted collection lacks (DB88). Without `refuses` if it does not exist. */
const lackingIn = (
  state: State,
  references: References,
  definition: Declared,
  isExempt: (index: { readonly name: string }) => boolean = () => false
): ReadonlyArray<MissingIndex> => {
  const { collection } = definition
  if (isListed(references, definition) || collection.startsWith(systemPrefix)) return none
  const stored = storedIn(state, definition as Any)
  const missing = missingIn(stored ?? { indexes: [] }, restrictionsOf(definition))
  if (stored === undefined || missing.length === 0) return missing
  const { indexes, ...expiry } = restrictionsOf(neededNow(stored, definition))
  const unique = { collection, indexes: indexes.filter((index) => !isExempt(index)) }
  return [
    ...missingIn(stored, unique).map((it) => ({ ...it, refuses: "adding" as const })),
    ...missingIn(stored, { ...expiry, indexes: [] }).map((it) => ({
      ...it,
      refuses: "all" as const
    }))
  ]
}

/** Returns an error if `db` would store duplicates in an unlisted collection, or return expired documents. */
export const findLacking = (
  { current, references }: Pick<Replica, "current"> & { readonly references: References },
  definition: Any,
  mayWrite: boolean
): Error | undefined => {
  if (isListed(references, definition)) return undefined
  // `db` enforces these itself (DB70).
  const isOfDb = (index: { readonly name: string }) =>
    uniqueOnSupplied(definition).some((each) => each.name === index.name)
  const issue = refusalIn(lackingIn(current(), references, definition, isOfDb), mayWrite)
  return issue === undefined ? undefined : new Error(issue)
}

interface Noted {
  readonly declared: Declared
  untilMs: number
  typed?: Any
}

/** By command. */
const findMissing = (state: State, bounded: Iterable<Any>, definitions: Iterable<Noted>) => {
  const { builds } = state
  const bounds = [...bounded].flatMap((each) => missingBound(state, each) ?? [])
  const found = new Map(bounds.map((missing) => [missing.command, missing]))
  for (const { declared, typed } of definitions) {
    const stored = storedIn(state, declared as Any)
    // A mutation creates a missing collection whole. `create` builds one index after the other.
    const isBuilding = builds.some(
      (build) => build._tag === "Running" && build.collection === declared.collection
    )
    if (stored === undefined || isBuilding) continue
    for (const missing of missingIn(stored, neededNow(stored, typed ?? declared)))
      found.set(missing.command, missing)
  }
  return found
}

const decodeRelied = Schema.decodeUnknownOption(Schema.fromJsonString(Relied))

const makeFindRefusal = (
  { current }: Replica,
  { stateFor }: Reads,
  references: References
): MissingIndexes["findRefusal"] => {
  const decoded = new Map<string, typeof Relied.Type>()
  return (relied, timeout) => {
    if (!decoded.has(relied)) {
      if (decoded.size === definitionsMax) decoded.clear()
      const all = Option.getOrElse(decodeRelied(relied), () => [])
      decoded.set(
        relied,
        all.filter((each) => !isListed(references, each))
      )
    }
    const unlisted = decoded.get(relied)!
    const refusalAt = (state: State) =>
      unlisted.map((it) => refusalIn(lackingIn(state, references, it), it.mayAdd)).find(Boolean)
    if (unlisted.length === 0) return undefined
    if (timeout !== undefined) return Effect.map(stateFor({ timeout }), refusalAt)
    return refusalAt(current()) === undefined
      ? undefined
      : Effect.map(latestOr(current, stateFor), refusalAt)
  }
}

/** This replica may just be behind. Without a leader, it decides alone. */
const latestOr = (current: Replica["current"], stateFor: Reads["stateFor"]) =>
  Effect.orElseSucceed(stateFor({ timeout: "1 second" }), current)

const reportLifetimeMs = 600_000
const definitionsMax = 1000

/** `check` must run each second. */
export const make = (replica: Replica, reads: Reads, references: References) => {
  const [{ current }, { stateFor }] = [replica, reads]
  const seen = new WeakSet<Declared>()
  /** By their JSON, because a program may make equal definitions over and over. */
  const definitions = new Map<string, Noted>()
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
    const entry = definitions.get(key)
    if (entry && "document" in definition && !entry.typed?.upgrades)
      entry.typed = definition as unknown as Any
  }

  const findIn = (state: State) => findMissing(state, bounded.values(), definitions.values())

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

  const confirm = (definition: Declared) =>
    Effect.map(latestOr(current, stateFor), (state) => lackingIn(state, references, definition))

  const onDirectUse: OnUse = ({ definition, mayAdd }) => {
    missingIndexes.onUse(definition)
    return lackingIn(current(), references, definition).some((it) => mayAdd || it.refuses === "all")
      ? Effect.map(confirm(definition), (lacking) => refusalIn(lacking, mayAdd))
      : undefined
  }

  const now = () => [...findIn(current()).values()]
  const missingIndexes: MissingIndexes = {
    onUse: (definition) => {
      if (seen.has(definition)) return
      seen.add(definition)
      return add(definition, Infinity)
    },
    report: Effect.fnUntraced(function* (declared) {
      const lacking =
        lackingIn(current(), references, declared).length > 0 ? yield* confirm(declared) : none
      const stored = storedIn(current(), declared as Any)
      if (stored && missingIn(stored, declared).length > 0)
        add(declared, (yield* Clock.currentTimeMillis) + reportLifetimeMs)
      return lacking
    }),
    findRefusal: makeFindRefusal(replica, reads, references),
    now,
    confirmed: () => now().filter(({ command }) => logged.has(command))
  }
  return {
    ...missingIndexes,
    onDirectUse,
    check: Effect.suspend(() =>
      definitions.size + bounded.size + logged.size === 0 ? Effect.void : Effect.ignore(check)
    )
  }
}
