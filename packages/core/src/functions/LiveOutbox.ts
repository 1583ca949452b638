/**
 * Holds what a stream of live queries has yet to send, on a node or a gateway.
 *
 * It queues only the latest outcome of each subscription, so a slow reader skips versions. An outcome that several
 * subscriptions share is sent once, with their ids. For a caller that reads patches, it also keeps the result that
 * was sent last, and sends the difference from that (FN63).
 */
import type * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { forkRace } from "../forkRace.ts"
import { Signal } from "../Signal.ts"
import type { Frame, Outcome, Sync, Update } from "./protocol/LiveService.ts"
import * as TextPatch from "./protocol/TextPatch.ts"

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
  readonly #isFilled = new Signal()
  /** The result that each subscription was sent last. Undefined if the caller reads no patches. */
  readonly #sent: Map<number, Outcome> | undefined

  /** `headers` are those of the request that has opened the stream. */
  constructor(headers?: Readonly<Record<string, string>>) {
    this.#sent = headers?.[TextPatch.header] === "1" ? new Map() : undefined
  }

  /** Put all outcomes of one group's version in the same tick. */
  put(id: number, outcome: Outcome, group: Group): void {
    if (this.#outcomes.set(id, [outcome, group]).size === 1) this.#isFilled.open()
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
    this.#outcomes.delete(id)
    this.#sent?.delete(id)
  }

  /** Exceeds the subscriptions only if the caller keeps asking, and reads no answers. */
  get size(): number {
    return this.#outcomes.size + this.#tokens.size
  }

  /** For one reader. */
  get frames(): Stream.Stream<Frame> {
    return this.#framesUntil(() => undefined)
  }

  /** Like `frames`, but runs `effects` in the scope, and ends as the first of them does. */
  framesWhile<E, R>(
    ...effects: ReadonlyArray<Effect.Effect<unknown, E, R>>
  ): Effect.Effect<Stream.Stream<Frame, E>, never, R | Scope.Scope> {
    let exit: Exit.Exit<unknown, E> | undefined
    const race = forkRace(effects, (first) => {
      exit = first
      this.#isFilled.open()
    })
    return Effect.as(
      race,
      this.#framesUntil(() => exit)
    )
  }

  #framesUntil<E = never>(
    exitOf: () => Exit.Exit<unknown, E> | undefined
  ): Stream.Stream<Frame, E> {
    type Pull = Effect.Effect<Arr.NonEmptyArray<Frame>, E | Cause.Done>
    const take: Pull = Effect.suspend((): Pull => {
      const exit = exitOf()
      if (exit !== undefined) return Effect.andThen(exit, Cause.done())
      const frames = this.#take()
      return frames.length === 0 ? pull : Effect.succeed(frames as Arr.NonEmptyArray<Frame>)
    })
    // Opening the signal runs this fiber at once. Without the yield, it would send half a version (FN7).
    const pull = Effect.andThen(this.#isFilled.await, Effect.andThen(Effect.yieldNow, take))
    return Stream.fromPull(Effect.succeed(pull)) as Stream.Stream<Frame, E>
  }

  /** The outcome, or a patch that stands for it. */
  #toSend(id: number, outcome: Outcome): Outcome {
    const previous = this.#sent?.get(id)
    if (outcome.kind !== "success") {
      this.#sent?.delete(id)
      return outcome
    }
    this.#sent?.set(id, outcome)
    return (previous && patchOf(previous, outcome.json)) ?? outcome
  }

  #take(): Array<Frame> {
    const versions = new Map<number, Version>()
    const versionOf = ({ version }: Group) =>
      versions.get(version) ?? versions.set(version, { ids: new Map(), synced: [] }).get(version)!
    this.#outcomes.forEach(([latest, group], id) => {
      const outcome = this.#toSend(id, latest)
      const { ids } = versionOf(group)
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

/** The last patch from each result, which all streams share. It holds no later outcome, so it cannot form a chain. */
const patches = new WeakMap<Outcome, { readonly to: string; readonly patch: Outcome | undefined }>()

const patchOf = (previous: Outcome, to: string): Outcome | undefined => {
  const known = patches.get(previous)
  if (known?.to === to) return known.patch
  const json = TextPatch.diff(previous.json, to)
  const patch = json === undefined ? undefined : { ...previous, json }
  patches.set(previous, { to, patch })
  return patch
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
