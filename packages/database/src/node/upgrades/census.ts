/**
 * Knows which documents of a collection are outdated on this node, and in which fields (`collection/upgrades/differences.ts`). So
 * a read of a migrated collection costs nothing more, although its definition still has the upgrade.
 *
 * A census reads each document once, and from then on follows the changes. It stores nothing, because a rollback, a
 * restore or an untyped write may bring outdated documents back at any time.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Selection from "@distri/store/query/Selection"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Change } from "@distri/store/watch/Change"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { migrated } from "../../collection/upgrades/currentForm.ts"
import * as Differences from "../../collection/upgrades/differences.ts"
import type { Any } from "../../collection/schema/Step.ts"
import { suppliedBy } from "../../collection/upgrades/supplied.ts"
import type { ReplicaReader } from "../replica/replica.ts"

export interface Replica extends Pick<ReplicaReader, "current" | "run"> {
  readonly clock: Clock.Clock
}

const pageSize = 200
/** It waits for a migration before it reads on. Only an engine can have so many. */
const idsMax = 1_000_000
/** To read all documents again needs no memory. */
const backlogMax = 100_000
/** For so long after it has begun to read, those who ask wait for the end. */
const patienceMs = 2000

export class Census {
  /** Of the outdated documents that it has found. */
  readonly ids = new Set<string>()
  /** Of those that a migration would name as failed without trying to store them. */
  readonly unfit = new Set<string>()

  readonly #definition: Any
  readonly #replica: Replica
  readonly #hasWork = Latch.makeUnsafe(true)
  readonly #stepped = Latch.makeUnsafe()
  readonly #seen = new Map<string, Differences.Difference>()
  #backlog: Array<Change> = []
  /** The last id that it has read. Undefined once it has read all. */
  #cursor: string | undefined = ""
  /** An earlier version may have had other differences. */
  #since = 0
  #begunMs = 0
  /** Set if it has to begin again, at this version or later. */
  #restartAt: number | undefined = 0

  constructor(definition: Any, replica: Replica) {
    this.#definition = definition
    this.#replica = replica
  }

  get isComplete(): boolean {
    return this.#cursor === undefined && this.#restartAt === undefined
  }

  /** What it has seen so far. */
  readonly differences: Differences.Differences = (field) => this.#seen.get(field)

  snapshot(): Differences.Differences {
    const seen = new Map(this.#seen)
    return (field) => seen.get(field)
  }

  /** Whether `differences` holds for all documents at `version`. Waits for the changes up to there. */
  covers(version: number): Effect.Effect<boolean> {
    const isBehind = this.isComplete
      ? (this.#backlog[0]?.index ?? Infinity) <= Math.min(version, this.#replica.current().index)
      : this.#restartAt !== undefined ||
        (this.#nowMs() - this.#begunMs < patienceMs && this.ids.size < idsMax)
    return isBehind
      ? Effect.flatMap(this.nextStep, () => this.covers(version))
      : Effect.succeed(this.isComplete && version >= this.#since)
  }

  /** Waits until it has read a page, or some changes. */
  get nextStep(): Effect.Effect<void> {
    return this.#stepped.await
  }

  push(change: Change): void {
    if (this.#backlog.push(change) > backlogMax) this.restart(change.index)
  }

  restart(version: number): void {
    this.#restartAt = version
    this.#backlog = []
    this.#hasWork.openUnsafe()
  }

  onState(): void {
    if (this.#backlog.length > 0 || this.#restartAt !== undefined) this.#hasWork.openUnsafe()
  }

  /** Never ends. */
  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    for (;;) {
      yield* this.#hasWork.await
      this.#hasWork.closeUnsafe()
      const state = this.#replica.current()
      if (state.index < (this.#restartAt ?? 0)) continue
      if (this.#restartAt !== undefined) this.#begin(state)
      yield* this.#follow(state)
      if (this.#cursor !== undefined && this.ids.size < idsMax) {
        yield* this.#readPage(state).pipe(Effect.catch(() => Effect.sleep("1 second")))
        this.#hasWork.openUnsafe()
      }
      if (this.isComplete && this.ids.size === 0 && this.#seen.size > 0) {
        this.#seen.clear()
        this.#since = state.index
      }
      yield* this.#stepped.release
      yield* Effect.yieldNow
    }
  })

  #nowMs(): number {
    return monotonicMsOf(this.#replica.clock)
  }

  #begin({ index }: State): void {
    this.#restartAt = undefined
    this.ids.clear()
    this.unfit.clear()
    this.#cursor = ""
    this.#since = index
    this.#begunMs = this.#nowMs()
  }

  #follow({ index }: State): Effect.Effect<void> {
    const backlog = this.#backlog
    const changes = backlog.filter((change) => change.index <= index)
    return Effect.gen({ self: this }, function* () {
      for (const { after, before, id } of changes) {
        // A read of an earlier version may still meet it.
        if (before && this.#cursor !== undefined) yield* this.#examine(before)
        if (after) yield* this.#examine(after)
        else this.#forget(id)
      }
      backlog.splice(0, changes.length)
    })
  }

  #readPage({ collections, time }: State) {
    const collection = Tree.get(collections, this.#definition.collection)
    const read = { filter: { _id: { $gt: this.#cursor! } }, limit: pageSize }
    const selection = Selection.parse(read) as Selection.Selection
    return Effect.gen({ self: this }, function* () {
      const page = yield* this.#replica.run(() =>
        collection ? Selection.select(selection, collection, time) : []
      )
      if ("_tag" in page) return yield* Effect.fail(page)
      for (const stored of page) yield* this.#examine(stored)
      this.#cursor = page.length === pageSize ? page.at(-1)!.document._id : undefined
    })
  }

  #forget(id: string): void {
    this.ids.delete(id)
    this.unfit.delete(id)
  }

  #examine(stored: Stored): Effect.Effect<void> {
    const { document } = stored
    const { hasDefaults } = suppliedBy(this.#definition)!
    return Effect.map(Effect.exit(migrated(this.#definition, stored, hasDefaults)), (exit) => {
      const result = Exit.isSuccess(exit) ? exit.value : undefined
      this.#forget(document._id)
      if (result === undefined || result.issue !== undefined) {
        if (this.unfit.size < idsMax) this.unfit.add(document._id)
      }
      if (result === undefined || result.document === document) return
      this.ids.add(document._id)
      Differences.note(this.#seen, document, result.document)
    })
  }
}
