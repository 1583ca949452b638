/**
 * Shows one state as it will be once its cascades have ended (RF5).
 *
 * A cascade deletes from the top down. So it has yet to delete a document exactly if a chain of references with
 * `cascade` leads from there to a missing one that a remainder names. Any other missing one is not its concern (RF10).
 */
import * as Effect from "effect/Effect"
import type { Stored } from "@distri/store/state/State"
import type { Any } from "@distri/database/collection/schema/Definition"
import { type Differences, fieldOf, varies } from "@distri/database/collection/upgrades/differences"
import type { Edge } from "@distri/database/node/references/references"
import { preload } from "../stored/preload.ts"
import type { Source } from "../stored/scan.ts"
import { upgraded } from "../stored/upgraded.ts"
import { cleared, idsAt } from "./clearing.ts"
import { getTarget, idsOf } from "./edges.ts"
import { begunIn, Cascades, type Gone, names, recordsIn } from "./storage.ts"

/** Undefined unless a cascade is under way. */
export const orphansAt = (source: Source): Effect.Effect<Orphans | undefined> =>
  Effect.mapEager(begunIn(source), (begun) =>
    begun.length === 0 ? undefined : new Orphans(source, begun)
  )

/** A document that the search has reached, and the one that refers to it. */
interface Reached {
  readonly edge: Edge
  readonly value: string
  readonly name: string
  readonly from: Reached | undefined
}

const nameOf = ({ key, to }: Edge, value: string) => `${to.collection} ${key} ${value}`

export class Orphans {
  /** The collections in which a cascade may be deleting. */
  readonly affected: ReadonlySet<string>
  /** The documents through which it has found an orphan so far. */
  readonly ancestors = new Map<string, Pick<Reached, "edge" | "value">>()

  readonly #source: Source
  readonly #verdicts = new Map<string, boolean>()
  readonly #preloaded = new Set<string>()
  readonly #deleted: ReadonlyArray<Gone>

  /** `deleted` has no remainder yet. */
  constructor(source: Source, begun: Iterable<string>, deleted: ReadonlyArray<Gone> = []) {
    this.#deleted = deleted
    this.#source = source
    this.affected = source.host.references.below(begun)
  }

  concern(definition: Any): boolean {
    return this.#edgesFrom(definition).length > 0
  }

  /** The fields that may be cleared. */
  differencesIn(definition: Any): Differences {
    const fields = this.#edgesFrom(definition, "clear").map(({ path }) => fieldOf(path))
    return (field) => (fields.includes(field) ? varies : undefined)
  }

  /** Undefined for an orphan. Returns `stored` itself if no cascade will change it. */
  correct(definition: Any, stored: Stored): Effect.Effect<Stored | undefined> {
    return Effect.gen({ self: this }, function* () {
      let shown = stored
      for (const edge of this.#edgesFrom(definition)) {
        const gone: Array<string> = []
        for (const id of yield* idsOf(definition, edge.path, stored))
          if (yield* this.isGone(edge, id)) gone.push(id)
        if (gone.length === 0) continue
        if (edge.onDelete === "cascade") return undefined
        if (shown === stored) shown = yield* upgraded(definition, stored)
        shown = { ...shown, document: cleared(edge, shown.document, gone) }
      }
      return shown
    })
  }

  /** Lets an engine load the ancestors that `correct` will search, a level at a time (PG97). */
  preload(definition: Any, all: ReadonlyArray<Stored>): Effect.Effect<void> {
    if (!this.#source.host.isExternal) return Effect.void
    const along = (edge: Edge) =>
      this.preloadTargets(
        edge,
        all.flatMap(({ document }) => idsAt(document, edge.path))
      )
    return Effect.forEach(this.#edgesFrom(definition), along, { discard: true })
  }

  /** Like `preload`, for `isGone`. */
  preloadTargets(edge: Edge, values: Iterable<string>): Effect.Effect<void> {
    if (!this.#source.host.isExternal || edge.key !== "_id") return Effect.void
    const seen = this.#preloaded
    const ids = [...values].filter((id) => seen.size < seen.add(nameOf(edge, id)).size)
    return preload(this.#source, edge.to.collection, ids, (found) => this.preload(edge.to, found))
  }

  /** Whether the document that `value` names along `edge` is being cascaded from, or is an orphan. */
  isGone(edge: Edge, value: string): Effect.Effect<boolean> {
    const name = nameOf(edge, value)
    const known = this.#verdicts.get(name)
    return known === undefined
      ? this.#search({ edge, value, name, from: undefined })
      : Effect.succeed(known)
  }

  /** Breadth first, so that a circle or a long chain takes each of its documents once. */
  #search(start: Reached): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function* () {
      const reached = new Map([[start.name, start]])
      for (const current of reached.values()) {
        const known = this.#verdicts.get(current.name)
        if (known === false) continue
        const target = known
          ? undefined
          : yield* getTarget(this.#source, current.edge, current.value)
        if (target === undefined) {
          if (!known && !(yield* this.#isDeleted(current))) continue
          this.#verdicts.set(current.name, true)
          for (let each = current.from; each; each = each.from) {
            this.#verdicts.set(each.name, true)
            this.ancestors.set(each.name, each)
          }
          return true
        }
        for (const edge of this.#edgesFrom(current.edge.to, "cascade"))
          for (const value of yield* idsOf(edge.from, edge.path, target)) {
            const name = nameOf(edge, value)
            if (!reached.has(name)) reached.set(name, { edge, value, name, from: current })
          }
      }
      for (const name of reached.keys()) this.#verdicts.set(name, false)
      return false
    })
  }

  #isDeleted({ edge: { key, to }, value }: Reached): Effect.Effect<boolean> {
    const place = { collection: to.collection, key }
    const hasIt = (gone: Gone) => names(gone, place, value)
    return this.#deleted.some(hasIt)
      ? Effect.succeed(true)
      : Effect.mapEager(recordsIn(this.#source, Cascades.collection), (all) => all.some(hasIt))
  }

  #edgesFrom({ collection }: Any, onDelete?: Edge["onDelete"]): Array<Edge> {
    return this.#source.host.references
      .from(collection)
      .filter((edge) => edge.hidesOrphans && this.affected.has(edge.to.collection))
      .filter((edge) => onDelete === undefined || edge.onDelete === onDelete)
  }
}
