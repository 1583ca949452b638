/** Follows the commits of all nodes: keeps the latest definitions and totals, and the cache, current. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Language from "@distri/store/command/Language"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { Cache } from "./cache.ts"
import * as Catalog from "./catalog.ts"
import * as Feed from "./feed.ts"
import type { Receipt } from "./requests.ts"
import type { Rows } from "./sql/statements.ts"
import type { Server } from "./server/server.ts"
import type { Gap } from "./sql/eras.ts"
import { firstLanguage } from "./sql/tables.ts"
import type { Limits, Node } from "./table.ts"

/** A commit. */
export interface Head {
  /** Of its last command. */
  readonly version: LogIndex
  readonly time: LogTime
  readonly language: number
  /** The highest number that a collection or an index has been given. */
  readonly numbers: number
  /** The size of all changes so far. */
  readonly changed: number
  /** Random, so that a node notices if the server has lost this commit and used its version again. */
  readonly stamp: string
}

/** What leads from an earlier commit to `head`. */
export interface Update {
  readonly head: Head
  readonly catalog: ReadonlyArray<Catalog.Row>
  readonly gaps?: ReadonlyArray<Gap>
  /** Whether `catalog` has all collections, and may lack the drops. */
  readonly isWhole?: boolean
  /** Whether mutations in this node's slots have made the changes. */
  readonly isFromSlots?: boolean
  /** Undefined if there are too many, or if some were pruned. */
  readonly changes: ReadonlyArray<Change | Dropped> | undefined
}

export type Follower = Effect.Success<ReturnType<typeof make>>

/** How long the reply to a commit of this node may take before the node asks for that commit as for any other. */
const ownCommitMs = 50

export const make = Effect.fnUntraced(function* (server: Server, cache: Cache, limits: Limits) {
  const position = new Position(cache, limits)
  const { ensureRunning, stop, stopped } = yield* makeStop(server)
  const isBehind = Latch.makeUnsafe()
  const isIdle = Latch.makeUnsafe(true)
  /** The highest version that the server is known to have. */
  let wanted = 0
  const want = (version: number) => {
    if (version > wanted) wanted = version
    if (version > position.head.version) isBehind.openUnsafe()
  }

  /** The statement that asks what has happened since now, and what takes its rows and returns the last commit. */
  const ask = () => {
    const { head, state } = position
    const receive = (rows: Rows): Effect.Effect<Head, Unavailable> => {
      if (rows.length === 0) return Effect.succeed(head)
      const update = Feed.toUpdate(rows, state)
      if (update === undefined) return stop("LogRegressed")
      if (update.head.language > Language.latest) return stop("Unsupported")
      return Effect.map(ensureRunning, () => (position.advance(update), update.head))
    }
    return { statement: Feed.statement(server, head, limits.workBytes / 2), receive }
  }
  const catchUp = Effect.suspend(() => {
    const { receive, statement } = ask()
    return Effect.flatMap(server.query(statement), receive)
  })

  const follow = Effect.gen(function* () {
    yield* isBehind.await
    if (!isIdle.isOpen()) yield* Effect.timeoutOption(isIdle.await, ownCommitMs)
    const asked = wanted
    if (asked > position.head.version) yield* catchUp
    // If the server lacks that version after all, asking again does not help.
    if (wanted === asked) wanted = position.head.version
    if (wanted <= position.head.version) isBehind.closeUnsafe()
  })
  const untilStopped = (effect: Effect.Effect<unknown, Unavailable>, restMs: number) =>
    effect.pipe(
      Effect.catch(() => Effect.andThen(ensureRunning, Effect.sleep(restMs))),
      Effect.forever,
      Effect.ignore,
      Effect.forkScoped
    )
  yield* Effect.ignore(catchUp)
  yield* untilStopped(follow, 100)
  yield* untilStopped(server.listen(want), 1000)

  return {
    head: () => position.head,
    /** All up to the head. The list grows in place. */
    gaps: position.gaps,
    /** Its collections have bases. It has no sessions or keys. */
    state: () => position.state,
    /** `listener` gets each later state, with the changes that lead to it unless they were skipped. */
    onAdvance: (listener: Position["listener"]) => void (position.listener = listener),
    ask,
    want,
    ensureRunning,
    /** Fails once this node has stopped for good. */
    stopped,
    /** Takes what the server has said of itself. */
    confirm: ({ hasLost, head, log }: Receipt): Effect.Effect<void, Unavailable> => {
      if (hasLost || log !== server.log) return stop("LogRegressed")
      want(head)
      return ensureRunning
    },
    /** Advances by a commit of this node once `commit` has returned true. Until then, it is not loaded back. */
    whileCommitting: <E>(update: Update, commit: Effect.Effect<boolean, E>) =>
      Effect.suspend(() => {
        isIdle.closeUnsafe()
        const advance = Effect.map(
          commit,
          (isWritten) => (isWritten && position.advance(update), isWritten)
        )
        return Effect.ensuring(advance, isIdle.open)
      })
  }
})

class Position {
  head: Head = {
    version: State.empty.index,
    time: State.empty.time,
    language: firstLanguage,
    numbers: 0,
    changed: 0,
    stamp: ""
  }
  state: State.State = { ...State.empty, language: firstLanguage }
  listener: ((state: State.State, changes: Update["changes"]) => void) | undefined
  readonly gaps: Array<Gap> = []
  readonly #node: Node

  constructor(cache: Cache, limits: Limits) {
    this.#node = { cache, limits, version: () => this.head.version }
  }

  /** Updates may overlap, and may arrive out of order. */
  advance(update: Update): void {
    const { catalog, changes: all, gaps = [], head, isFromSlots = false, isWhole = false } = update
    const { head: previous, state: before } = this
    if (head.version <= previous.version) return
    const rows = isWhole ? catalog : catalog.filter(({ version }) => version > previous.version)
    const changes = all?.filter(({ index }) => index > previous.version)
    const names = isWhole ? Array.from(Tree.entries(before.collections), ([name]) => name) : []
    for (const name of [...names, ...rows.map((row) => row.name)]) {
      const old = Tree.get(before.collections, name)
      if (old !== undefined) Catalog.editionOf(old).to = previous.version
    }
    const { language, time, version: index } = head
    const state = Catalog.update(isWhole ? State.empty : before, rows, this.#node)
    this.state = { ...state, index, time, language }
    this.head = head
    for (const gap of gaps) if (gap.version > previous.version) this.gaps.push(gap)
    if (changes === undefined) this.#node.cache.clear()
    else
      for (const change of changes)
        if (change.kind !== "dropped") this.#remember(change, before, isFromSlots)
    this.listener?.(this.state, changes)
  }

  /** Only a collection that the node knew can have documents in the cache. */
  #remember(change: Change, before: State.State, isFromSlot: boolean): void {
    const { after, collection: name, id, index, uid } = change
    const old = Tree.get(before.collections, name)
    if (old?.uid !== uid) return
    const { expires, number } = Catalog.editionOf(old)
    this.#node.cache.changedKeys.get(number)?.forEach((keys) => keys.add(change))
    const isExact = Tree.get(this.state.collections, name)?.options.expires === expires
    this.#node.cache.recent.add(number, change, isExact ? expires : null)
    const from = isExact ? index : Infinity
    const known = { stored: after ?? null, from, to: Infinity, expires }
    this.#node.cache.replaceDocument(number, id, known, isFromSlot)
  }
}

const makeStop = Effect.fnUntraced(function* ({ log, query, schema }: Server) {
  const stopped = yield* Deferred.make<never, Unavailable>()
  const ensureRunning = Effect.suspend(() =>
    Deferred.isDoneUnsafe(stopped) ? Deferred.await(stopped) : Effect.void
  )
  // That stops the other nodes, so that an operator can still choose the server with the lost writes. It ends the era too.
  // Just after a failover, the first connections may be dead.
  const renewLog = Effect.retry(
    query({
      sql: `update ${schema}.cloud set log = gen_random_uuid() where log = $1`,
      params: [log]
    }),
    Schedule.upTo(Schedule.spaced(20), { duration: "5 seconds" })
  )
  const afterLoss = Effect.andThen(
    Effect.ignore(renewLog),
    Effect.logError(
      "the database of this node has stopped, because PostgreSQL has lost commits or has a new log id, as after a restore or a failover to a standby that lagged. Acknowledged writes may be missing. If another server has them, make that the primary. Otherwise restart all nodes. A synchronous standby prevents such a loss"
    )
  )
  const afterUpgrade = Effect.logError(
    "the database of this node has stopped, because the cloud has enabled a language that it lacks; run the newer release on this node"
  )
  yield* Deferred.await(stopped).pipe(
    Effect.catch(({ reason }) => (reason === "LogRegressed" ? afterLoss : afterUpgrade)),
    Effect.forkScoped
  )
  const stop = (reason: "LogRegressed" | "Unsupported") =>
    Effect.andThen(Deferred.fail(stopped, new Unavailable({ reason })), Deferred.await(stopped))
  return { ensureRunning, stop, stopped: Deferred.await(stopped) }
})
