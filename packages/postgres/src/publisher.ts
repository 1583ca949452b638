/** Hands the follower's states and changes to the node's database, in order, with the resident collections whole. */
import type { ExternalDocuments, Listener, Run } from "@distri/log/protocol/ExternalDocuments"
import * as Footprint from "@distri/store/state/Footprint"
import type { Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Follower, Update } from "./follower.ts"
import type { Committed } from "./prepare.ts"
import * as Residents from "./residents.ts"

export type Publisher = ReturnType<typeof make>

interface Step {
  readonly state: State
  readonly changes: Update["changes"]
}

export const make = (follower: Follower, run: Run, names: ReadonlyArray<string>) => {
  let listener: Listener | undefined
  let shown: State | undefined

  const follow: ExternalDocuments["follow"] = (next) =>
    Effect.suspend(() => {
      listener = next
      const queue = new Steps(names, { ...next, publish: (state) => next.publish((shown = state)) })
      follower.onAdvance((state, changes) => queue.add({ state, changes }))
      queue.restart(follower.state())
      const load = queue.load(run).pipe(
        Effect.catch(({ reason }) => {
          if (reason === "SnapshotGone") queue.restart(follower.state())
          return Effect.sleep(100)
        })
      )
      return Effect.raceFirst(follower.stopped, Effect.forever(load))
    })

  /** Only the node that has applied a command knows of its slow searches, and of a bug that it has hit. */
  const report = (committed: ReadonlyArray<Committed>, timeMs: number) => {
    for (const { largeSearches = [] } of committed)
      for (const search of largeSearches) listener?.searched?.(search, timeMs)
    const failed = committed.find(({ defect }) => defect !== undefined)
    return failed === undefined
      ? Effect.void
      : Effect.logError(`applying entry ${failed.index} hit a bug in this release`, failed.defect)
  }
  /** The state at the follower's head, with the resident collections whole. Undefined while one is being loaded. */
  const current = () => (shown?.index === follower.head().version ? shown : undefined)
  return { current, follow, report }
}

/** A step waits only while a resident collection is being loaded. */
class Steps {
  readonly #names: ReadonlyArray<string>
  readonly #listener: Listener
  readonly #residents = new Map<string, Collection>()
  readonly #needsLoad = Latch.makeUnsafe()
  #steps: Array<Step> = []
  #isPublishing = false

  constructor(names: ReadonlyArray<string>, listener: Listener) {
    this.#names = names
    this.#listener = listener
  }

  add(step: Step): void {
    this.#steps.push(step)
    this.#publish()
  }

  /** Skips the changes up to `state`. */
  restart(state: State): void {
    this.#steps = []
    this.add({ state, changes: undefined })
  }

  /** Waits until the first step lacks a resident, and loads that. */
  load(run: Run) {
    return Effect.gen({ self: this }, function* () {
      yield* this.#needsLoad.await
      for (const collection of this.#lacking(this.#steps[0]!))
        this.#residents.set(collection.name, yield* run(() => Residents.load(collection)))
      this.#needsLoad.closeUnsafe()
      this.#publish()
    })
  }

  #publish(): void {
    // The listener runs other fibers, which may add a step in the middle of one.
    if (this.#isPublishing || this.#needsLoad.isOpen()) return
    this.#isPublishing = true
    for (let step; (step = this.#steps[0]) !== undefined && this.#lacking(step).length === 0;) {
      this.#steps.shift()
      publish(this.#listener, withResidents(step.state, this.#residents), step.changes)
    }
    this.#isPublishing = false
    if (this.#steps.length > 0) this.#needsLoad.openUnsafe()
  }

  /** Brings the residents to the step by its changes. Returns those that have to be loaded instead. */
  #lacking({ changes, state }: Step): ReadonlyArray<Collection> {
    return this.#names.flatMap((name) => {
      const next = Tree.get(state.collections, name)
      const whole = next && Residents.follow(this.#residents.get(name), next, changes)
      if (whole === undefined) this.#residents.delete(name)
      else this.#residents.set(name, whole)
      return whole === undefined && next !== undefined ? [next] : []
    })
  }
}

const withResidents = (state: State, residents: ReadonlyMap<string, Collection>): State => {
  const edit = Tree.makeEdit()
  let { collections } = state
  let footprint = 0
  for (const [name, whole] of residents) {
    collections = Tree.set(collections, name, whole, edit)
    footprint += Footprint.ofCollection(whole)
  }
  return { ...state, collections, footprint }
}

const publish = (
  listener: Listener,
  state: State,
  changes: ReadonlyArray<Change | Dropped> | undefined
) => {
  if (changes === undefined) listener.reset(state.index, state.collections)
  else
    for (let from = 0, to = 1; to <= changes.length; to += 1)
      if (changes[to]?.index !== changes[from]!.index) {
        listener.push(changes[from]!.index, changes.slice(from, to))
        from = to
      }
  listener.publish(state)
}
