/** One database twice: in the embedded store, and in PostgreSQL behind the engines of two nodes. Compares all they do. */
import type { Listener } from "@distri/log/protocol/ExternalDocuments"
import { firstLanguage } from "../../src/sql/tables.ts"
import { apply, type Effects } from "@distri/store/apply/apply"
import type { Command } from "@distri/store/command/Command"
import type { Result } from "@distri/store/command/Result"
import { ScanTooLong } from "@distri/store/state/Base"
import { digest } from "@distri/store/state/Digest"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { type LogTime, next } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { inspect } from "node:util"
import type { Random } from "../../../simulation/src/random/Random.ts"
import type { Proposed } from "../../src/prepare.ts"
import type { Committer } from "../../src/committer.ts"
import * as Engine from "../../src/engine.ts"
import type { Server } from "../../src/server/server.ts"
import { differenceOf } from "./differenceOf.ts"
import type { Reading } from "./reads.ts"

/** How often each thing has happened. */
export class Tally extends Map<string, number> {
  operations = 0

  note(what: string): void {
    this.set(what, (this.get(what) ?? 0) + 1)
  }

  /** Notes an operation. */
  count(kind: string): void {
    this.operations += 1
    this.note(kind)
  }
}

export const show = (value: unknown): string =>
  inspect(value, { depth: 12, maxStringLength: 60, maxArrayLength: 30, breakLength: 160 })

/** The computations of one read. A read that needs more is taken to go round in circles. */
const attemptsMax = 300

export interface Node {
  readonly engine: Engine.Engine
  /** What it has published, oldest first. */
  readonly states: Array<State.State>
  /** Waits until it has published the server's last version. */
  readonly synced: Effect.Effect<void>
}

export class Twins {
  readonly nodes: Array<Node> = []
  /** By version. */
  readonly embedded: Array<State.State> = [{ ...State.empty, language: firstLanguage }]
  timeMs = 0
  tally = new Tally()
  /** Whether a limit of the engine may refuse a write, or an old version. */
  isTight = false
  /** While it is set, statements of the nodes wait for it now and then. */
  #nextCommit: Deferred.Deferred<void> | undefined
  readonly #changes: Array<Effects["changes"]> = [[]]
  /** What the nodes have published, and is still to be compared. */
  readonly #checks: Array<() => void> = []

  get latest(): State.State {
    return this.embedded.at(-1)!
  }

  addNode(server: Server, options: Engine.Options, delays?: Random) {
    return Effect.gen({ self: this }, function* () {
      const delay = Effect.suspend(() =>
        this.#nextCommit && delays?.chance(0.3) ? Deferred.await(this.#nextCommit) : Effect.void
      )
      // The statements of a commit, which must not wait for it, have a timeout.
      const query: Server["query"] = (statement, timeoutMs) =>
        timeoutMs === undefined
          ? Effect.andThen(delay, Effect.tap(server.query(statement), delay))
          : Effect.andThen(
              delays?.chance(0.3) ? Effect.sleep(2) : Effect.void,
              server.query(statement, timeoutMs)
            )
      const timeMs = () => this.timeMs
      const engine = yield* Engine.make({ ...server, query }, { ...options, timeMs })
      const [states, published] = [[] as Array<State.State>, Latch.makeUnsafe()]
      const listener = this.#listener((state) => (states.push(state), published.openUnsafe()))
      yield* Effect.forkScoped(engine.publisher.follow(listener), { startImmediately: true })
      const synced = Effect.gen(function* () {
        const head = yield* Effect.orDie(engine.loader.barrier)
        while ((states.at(-1)?.index ?? -1) < head)
          yield* Effect.suspend(() => (published.closeUnsafe(), published.await))
      })
      this.nodes.push({ engine, states, synced })
      yield* synced
    })
  }

  /** Commits the commands on `node`, in groups of up to `size`. Returns their results. */
  write({ engine }: Node, proposed: ReadonlyArray<Proposed>, size = Infinity) {
    return Effect.gen({ self: this }, function* () {
      const results: Array<Result> = []
      while (results.length < proposed.length) {
        const rest = proposed.slice(results.length)
        const ended = (this.#nextCommit = Deferred.makeUnsafe<void>())
        const committed = yield* Effect.orDie(this.#overlap(engine, rest, size))
        for (const [at, { changes, result }] of committed.entries()) {
          this.#apply(rest[at]!, { result, changes })
          results.push(result!)
        }
        this.tally.note(committed.length < rest.length ? "groups that were cut" : "groups")
        this.#nextCommit = undefined
        // The reads that have waited go on once the next commit has begun.
        yield* Effect.forkDetach(Deferred.succeed(ended, undefined))
      }
      return results
    })
  }

  /** Begins each group as soon as the engine allows, and returns what they have committed. */
  #overlap(
    engine: Engine.Engine,
    all: ReadonlyArray<Proposed>,
    size: number
  ): ReturnType<Committer> {
    return Effect.gen({ self: this }, function* () {
      const sent = Deferred.makeUnsafe<number>()
      const onSent = (count: number) => Deferred.doneUnsafe(sent, Effect.succeed(count))
      const [first, later] = yield* Effect.all(
        [
          Effect.tap(engine.commit(all.slice(0, size), onSent), Deferred.succeed(sent, Infinity)),
          Effect.flatMap(Deferred.await(sent), (count) =>
            count < all.length
              ? Effect.andThen(Effect.yieldNow, this.#overlap(engine, all.slice(count), size))
              : Effect.succeed([])
          )
        ],
        { concurrency: 2 }
      )
      if (later.length > 0) this.tally.note("groups that overlapped")
      return first.concat(later)
    })
  }

  /** `likely`: the state for which the node prefetches. */
  read(
    { engine }: Node,
    state: State.State,
    { asked, begin, kind }: Reading,
    likely?: State.State
  ) {
    return Effect.gen({ self: this }, function* () {
      const { prefetch, run } = engine.runner
      const what = () => `${kind} at version ${state.index} of ${this.latest.index}: ${show(asked)}`
      let attempts = 0
      const actual = yield* Effect.result(
        (likely ? prefetch(() => begin(likely)) : run)(() => {
          if ((attempts += 1) > attemptsMax) throw new Error(`no end to ${what()}`)
          return begin(state)
        })
      )
      if (actual._tag === "Failure") {
        if (!this.isTight || actual.failure.reason !== "SnapshotGone") throw actual.failure
        return this.tally.note("reads refused by a limit of the engine")
      }
      if (this.isTight && isTooLarge(actual.success))
        return this.tally.note("reads refused by a limit of the engine")
      this.tally.count(`read: ${kind}`)
      if (state.index < this.latest.index) this.tally.note("reads of an old version")
      const expected = () => Work.finish(begin(this.embedded[state.index]!))
      this.#checks.push(() => ensureSame(actual.success, expected(), what))
    })
  }

  /** Compares what the nodes have read and published. No write may be on its way. */
  check(): void {
    for (const check of this.#checks.splice(0)) check()
  }

  #apply({ command, owner }: Proposed, actual: Effects): void {
    const { latest: before } = this
    const { operation, sender } = command
    // A node with the embedded store refuses the session of another caller before the log.
    const isDenied =
      sender._tag === "Session" &&
      owner !== undefined &&
      Tree.get(before.sessions, sender.session)?.owner !== owner
    const limit = this.isTight ? scanLimitOf(actual.result!) : undefined
    const { changes, result, state } = apply(before, {
      index: next(before.index),
      time: this.timeMs as LogTime,
      command: isDenied ? undefined : limit ? throwing(command, limit) : command
    })
    this.embedded.push(state)
    this.#changes.push(changes)
    const expected = isDenied ? { _tag: "SessionExpired", session: sender.session } : result!
    ensureSame(
      actual,
      { result: expected, changes },
      () => `command ${state.index}: ${show(command)}`
    )
    this.tally.count(`command: ${operation._tag}`)
    this.tally.note(`result: ${limit ? "refused by a limit of the engine" : expected._tag}`)
    for (const build of before.builds)
      if (build._tag === "Running" && operation._tag === "ContinueBuild") {
        const now = state.builds.find(({ id }) => id === build.id)?._tag
        if (now !== "Running") this.tally.note(now ? "builds that failed" : "builds that ended")
      }
  }

  #listener(onState: (state: State.State) => void): Listener {
    let [version, pushed] = [0, [] as Array<Effects["changes"][number]>]
    return {
      push: (_, changes) => void pushed.push(...changes),
      reset: (index) => {
        if (index > 0) this.tally.note("skips of changes")
        version = index
      },
      publish: (state) => {
        const [from, changes] = [version + 1, pushed]
        ;[version, pushed] = [state.index, []]
        this.#checks.push(() => {
          const what = () => `what a node has published from version ${from} to ${state.index}`
          const expected = this.#changes.slice(from, state.index + 1).flat()
          // A change has the expiry by the definition at the end of its update, and no reader looks at it.
          ensureSame(changes, expected, what, "expiresMs")
          ensureSame(summaryOf(state), summaryOf(this.embedded[state.index]!), what)
        })
        onState(state)
      }
    }
  }
}

export const ensureSame = (
  actual: unknown,
  expected: unknown,
  what: () => string,
  ignored?: string
): void => {
  const difference = differenceOf(actual, expected, ignored)
  if (difference === undefined) return
  const { path, values } = difference
  throw new Error(
    `${what()}\ndiffers at "${path}"\nPostgreSQL: ${show(values[0])}\nembedded:   ${show(values[1])}`
  )
}

const summaryOf = (state: State.State) => {
  const { keys, keysSum, sessions } = State.empty
  return {
    shapes: Array.from(Tree.entries(state.collections), ([, { indexes }]) =>
      indexes.map(({ shapes }) => shapes)
    ),
    failures: state.builds.filter(({ _tag }) => _tag === "Failed"),
    digest: digest({ ...state, keys, keysSum, sessions })
  }
}

/** Whether a read, perhaps that of a write, was refused for the documents that it would hold. */
const isTooLarge = (result: unknown): boolean => {
  const { issue, reason, what = issue } = (result ?? {}) as Record<string, unknown>
  return reason === undefined
    ? /^bytes of documents that one read|it holds more than/.test(String(what))
    : isTooLarge(reason)
}

const scanLimitOf = (result: Result): ScanTooLong | undefined =>
  result._tag !== "LimitReached"
    ? undefined
    : (["documents", "bytes"] as const)
        .map((unit) => new ScanTooLong(unit, result.max))
        .find(({ refusal }) => differenceOf(refusal, result) === undefined)

/** Makes the embedded store refuse the command as the engine has, unless it is a repeat. */
const throwing = ({ language, sender }: Command, limit: ScanTooLong): Command => ({
  language,
  sender,
  get operation(): never {
    throw limit
  }
})
