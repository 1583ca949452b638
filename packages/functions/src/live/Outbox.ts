/**
 * Holds what a stream of live queries has yet to send, on a node or a gateway.
 *
 * It queues only the latest outcome of each subscription, so a slow reader skips versions. An outcome that several
 * subscriptions share is sent once, with their ids. For a caller that reads patches, it also keeps the result that
 * was sent last, and sends the difference from that (FN63). Once a newer outcome is queued, that result counts
 * towards the budget of `PatchBases` (FN69).
 */
import type * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { forkRace } from "@distri/rpc/base/forkRace"
import { Signal } from "@distri/rpc/base/Signal"
import type { Base, PatchBases } from "./PatchBases.ts"
import type { Frame, Outcome, Sync, Update } from "../protocol/LiveService.ts"
import * as TextPatch from "../protocol/TextPatch.ts"

/** `version` is read when the frames are made: it is the latest at which all results of the group hold. */
export interface Group {
  readonly id: number
  readonly version: number
}

const noGroup: Group = { id: 0, version: 0 }
/** A character takes up to three bytes. A larger result gets a frame of its own. */
const frameMaxLength = 128 * 1024

/** What is sent for one version. */
interface Content {
  readonly ids: Map<Outcome, Array<number>>
  readonly synced: Array<Sync>
}

interface Queued {
  outcome: Outcome
  readonly group: Group
  readonly base: Base | undefined
}

export class Outbox {
  readonly #outcomes = new Map<number, Queued>()
  readonly #tokens = new Map<Group, number>()
  readonly #isFilled = new Signal()
  /** The result that each subscription was sent last, unless another is queued. Undefined if the caller reads no patches. */
  readonly #sent: Map<number, Outcome | undefined> | undefined
  readonly #bases: PatchBases

  /** `headers` are those of the request that has opened the stream. `delete` each subscription when the stream ends. */
  constructor(headers: Readonly<Record<string, string>> | undefined, bases: PatchBases) {
    this.#bases = bases
    this.#sent = headers?.[TextPatch.header] === "1" ? new Map() : undefined
  }

  /** Put all outcomes of one group's version in the same tick. */
  put(id: number, outcome: Outcome, group: Group): void {
    const sent = this.#sent?.get(id)
    if (sent !== undefined) this.#sent!.set(id, undefined)
    const base = sent === undefined ? this.#outcomes.get(id)?.base : this.#bases.hold(sent)
    if (this.#outcomes.set(id, { outcome, group, base }).size === 1) this.#isFilled.open()
  }

  /** Replaces the outcome that was put last with an equal one, so that the outbox keeps no copy of its own. */
  share(id: number, outcome: Outcome): void {
    const queued = this.#outcomes.get(id)
    if (queued !== undefined) queued.outcome = outcome
    else if (this.#sent?.get(id) !== undefined) this.#sent.set(id, outcome)
  }

  /** Tells the caller that its subscription was not accepted, and why. */
  end(id: number, outcome: Outcome): void {
    this.put(id, outcome.ended ? outcome : { ...outcome, ended: true }, noGroup)
  }

  acknowledge(group: Group, token: number): void {
    this.#tokens.set(group, token)
    this.#isFilled.open()
  }

  delete(id: number): void {
    const base = this.#outcomes.get(id)?.base
    if (base !== undefined) this.#bases.release(base)
    this.#outcomes.delete(id)
    this.#sent?.delete(id)
  }

  /** Exceeds the subscriptions only if the caller keeps asking, and reads no answers. */
  get size(): number {
    return this.#outcomes.size + this.#tokens.size
  }

  /** The frames, for one reader. Runs `effects` in the scope, and ends as the first of them does. */
  framesWhile<E, R>(
    ...effects: ReadonlyArray<Effect.Effect<unknown, E, R>>
  ): Effect.Effect<Stream.Stream<Frame, E>, never, R | Scope.Scope> {
    let exit: Exit.Exit<unknown, E> | undefined
    const race = forkRace(effects, (first) => {
      exit = first
      this.#isFilled.open()
    })
    type Pull = Effect.Effect<Arr.NonEmptyArray<Frame>, E | Cause.Done>
    const take: Pull = Effect.suspend((): Pull => {
      if (exit !== undefined) return Effect.andThen(exit, Cause.done())
      const frames = this.#take()
      return frames.length === 0 ? pull : Effect.succeed(frames as Arr.NonEmptyArray<Frame>)
    })
    // Opening the signal runs this fiber at once. Without the yield, it would send half a version (FN7).
    const pull = Effect.andThen(this.#isFilled.await, Effect.andThen(Effect.yieldNow, take))
    return Effect.as(race, Stream.fromPull(Effect.succeed(pull)) as Stream.Stream<Frame, E>)
  }

  /** The outcome, or a patch that stands for it. */
  #toSend(id: number, { base, outcome }: Queued): Outcome {
    const isResult = outcome.kind === "success"
    if (isResult) this.#sent?.set(id, outcome)
    if (base === undefined) return outcome
    const patch = isResult ? this.#bases.patch(base, outcome.json) : undefined
    this.#bases.release(base)
    return patch ?? outcome
  }

  #take(): Array<Frame> {
    const versions = new Map<number, Content>()
    const versionOf = ({ version }: Group) =>
      versions.get(version) ?? versions.set(version, { ids: new Map(), synced: [] }).get(version)!
    this.#outcomes.forEach((queued, id) => {
      const outcome = this.#toSend(id, queued)
      const { ids } = versionOf(queued.group)
      if (ids.get(outcome)?.push(id) === undefined) ids.set(outcome, [id])
    })
    for (const [group, token] of this.#tokens)
      versionOf(group).synced.push({ group: group.id, token })
    this.#outcomes.clear()
    this.#tokens.clear()
    this.#isFilled.close()
    return Array.from(versions).flatMap(([version, content]) => framesOf(version, content))
  }
}

const framesOf = (version: number, { ids: idsByOutcome, synced }: Content): Array<Frame> => {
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
