/**
 * Holds what a stream of live queries has yet to send, on a node or a gateway.
 *
 * It keeps only the latest outcome of each subscription, so a slow reader skips versions and takes no more
 * memory. An outcome that several subscriptions share is sent once, with their ids.
 */
import type * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import type { Frame, Outcome, Sync, Update } from "./protocol/LiveService.ts"

/** `version` is read when the frames are made: it is the latest at which all results of the group hold. */
export interface Group {
  readonly id: number
  readonly version: number
}

const noGroup: Group = { id: 0, version: 0 }
/** A character takes up to three bytes. A larger result gets a frame of its own. */
const frameMaxLength = 128 * 1024

interface Version {
  readonly ids: Map<Outcome, Array<number>>
  readonly synced: Array<Sync>
}

export class LiveOutbox {
  readonly #outcomes = new Map<number, readonly [Outcome, Group]>()
  readonly #tokens = new Map<Group, number>()
  readonly #isFilled = Latch.makeUnsafe(false)

  /** Put all outcomes of one group's version in the same tick. */
  put(id: number, outcome: Outcome, group: Group): void {
    if (this.#outcomes.set(id, [outcome, group]).size === 1) this.#isFilled.openUnsafe()
  }

  /** Tells the caller that its subscription was not accepted, and why. */
  end(id: number, outcome: Outcome): void {
    this.put(id, outcome.ended ? outcome : { ...outcome, ended: true }, noGroup)
  }

  acknowledge(group: Group, token: number): void {
    this.#tokens.set(group, token)
    this.#isFilled.openUnsafe()
  }

  delete(id: number): void {
    this.#outcomes.delete(id)
  }

  /** Exceeds the subscriptions only if the caller keeps asking, and reads no answers. */
  get size(): number {
    return this.#outcomes.size + this.#tokens.size
  }

  /** For one reader. */
  get frames(): Stream.Stream<Frame> {
    // Opening the latch runs this fiber at once. Without the yield, it would send half a version (FN7).
    const pull: Effect.Effect<Arr.NonEmptyArray<Frame>> = this.#isFilled.await.pipe(
      Effect.andThen(Effect.yieldNow),
      Effect.flatMap(() => {
        const frames = this.#take()
        return frames.length === 0 ? pull : Effect.succeed(frames as Arr.NonEmptyArray<Frame>)
      })
    )
    return Stream.fromPull(Effect.succeed(pull))
  }

  #take(): Array<Frame> {
    const versions = new Map<number, Version>()
    const versionOf = ({ version }: Group) =>
      versions.get(version) ?? versions.set(version, { ids: new Map(), synced: [] }).get(version)!
    this.#outcomes.forEach(([outcome, group], id) => {
      const { ids } = versionOf(group)
      if (ids.get(outcome)?.push(id) === undefined) ids.set(outcome, [id])
    })
    for (const [group, token] of this.#tokens)
      versionOf(group).synced.push({ group: group.id, token })
    this.#outcomes.clear()
    this.#tokens.clear()
    this.#isFilled.closeUnsafe()
    return Array.from(versions).flatMap(([version, content]) => framesOf(version, content))
  }
}

const framesOf = (version: number, { ids: idsByOutcome, synced }: Version): Array<Frame> => {
  const frames: Array<Frame> = []
  let updates: Array<Update> = []
  let length = 0
  const makeRoom = (added: number) => {
    if (length > 0 && length + added > frameMaxLength) {
      frames.push({ version, updates, synced: [], more: true })
      updates = []
      length = 0
    }
    length += added
  }
  for (const [outcome, ids] of idsByOutcome) {
    makeRoom(outcome.json.length + 4 * ids.length + 8)
    updates.push({ ids, outcome })
  }
  if (synced.length > 0) makeRoom(8 * synced.length)
  frames.push({ version, updates, synced, more: false })
  return frames
}
