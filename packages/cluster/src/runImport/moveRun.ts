/**
 * Moves one old run into the journal (WF42).
 *
 * One write adds the run and deletes its request, unless that has changed since it was read. So any node may try, at
 * any time, and a crash leaves the run in exactly one format (WF45). Requests that remain or come later are merged.
 */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { deleteAll, deletionOf } from "../entities/deletion.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import {
  fromLocalReplica,
  isObsolete,
  open,
  Replies,
  type Request,
  Requests
} from "../storage/collections.ts"
import { timerType, workflowPrefix } from "../storage/effectInternals.ts"
import { hashOf, timeOf } from "../storage/envelopes.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import * as Store from "../workflows/store.ts"
import {
  childStepOf,
  journalOf,
  linksOf,
  type OldRun,
  type Stored,
  storedOf,
  waitsOf
} from "./conversion.ts"

interface Options {
  readonly reads: MessageReads
  readonly store: Store.Store
}

/** `Merged`: the requests had no run, or the journal has it already. */
export type Outcome =
  | { readonly _tag: "Moved" | "Merged" | "Changed" }
  | { readonly _tag: "InStep"; readonly owner: string }

interface Move {
  /** Each may be written by itself, and more than once. */
  readonly steps: ReadonlyArray<SingleOperation>
  /** These commit with the deletion of the first request. */
  readonly last: ReadonlyArray<SingleOperation>
}

/** So many requests go in one batch, each with its reply and its step. */
const requestsMax = 30
const operationsMax = 96
const lengthMax = 100_000

const isWorking = ({ document, tag }: Stored) =>
  document.isPending && (tag === "run" || tag === "activity")
const isHeld = ({ document }: Stored) => document.isPending && document.held !== undefined

/**
 * The order of deletion: the run, and then what may still store a result. Timers follow, because a node of 0.6.0
 * would never find one that outlived its run.
 */
const rankOf = (each: Stored) => {
  if (each.tag === "run") return 0
  if (isWorking(each)) return 1
  return each.tag === "sleep" ? 2 : 3
}

const removalOf = (each: Stored): Array<SingleOperation> => [
  deletionOf(each),
  ...(each.reply === undefined
    ? []
    : [{ _tag: "DeleteDocument", collection: Replies.collection, id: each.reply.id } as const])
]

/** Refuses its batch if the request has changed. It changes nothing itself, because no `deliverAt` is lower. */
const unchanged = ({ document, rev }: Found<Request>): SingleOperation => ({
  _tag: "UpdateDocument",
  collection: Requests.collection,
  id: document._id,
  max: { deliverAt: -Number.MAX_VALUE },
  ifRev: rev
})

const putStep = (step: Store.Step, how: "set" | "setOnInsert") => {
  const { _id, ...fields } = step
  return Store.putStep(step, { [how]: fields })
}

const lengthOf = (operations: ReadonlyArray<SingleOperation>) => JSON.stringify(operations).length

/** For requests without a run, and for the second start of a run that the journal has. */
const mergeOf = (old: OldRun, all: ReadonlyArray<Stored>, hasRun: boolean): Move => {
  const { entity, executionId: id, workflow } = old
  const { isCancelled, signals } = waitsOf(entity, all)
  const sinceMs = all.reduce((ms, { document }) => Math.max(ms, timeOf(document._id)), 0)
  return {
    steps: signals.map((signal) => putStep(signal, "setOnInsert")),
    last: [
      ...(hasRun || signals.length === 0
        ? []
        : [Store.markOrphan({ _id: entity, id, workflow }, sinceMs)]),
      ...(isCancelled ? Store.cancellationOf(entity, "safe") : [Store.wake([entity])])
    ]
  }
}

/** Returns a function that reads the requests of a run and of its timers. Undefined: they changed during the read. */
const makeRead = Effect.fnUntraced(function* (reads: MessageReads) {
  const requests = yield* open(Requests)
  return Effect.fnUntraced(function* ({ entity, executionId }: OldRun) {
    const filter = { entity: { $in: [entity, hashOf(timerType, executionId)] } }
    const found = yield* Stream.runCollect(
      requests.stream({ filter, sort: [["entity", 1]] }, { ...fromLocalReplica, limit: 1000 })
    )
    const replies = yield* reads.lastRepliesOf(found.map(({ document }) => document))
    const all = found.map((each) => storedOf(each, replies.get(each.document._id)))
    const torn = all.find(({ document, reply }) => document.lastReply !== reply?.id)
    if (torn === undefined) return all
    const [latest] = yield* reads.findRequests([torn.document._id])
    if (latest?.rev !== torn.rev) return undefined
    return yield* Effect.die(new Error(`the reply to its request ${torn.document._id} is missing`))
  })
})

const makeWrite = Effect.gen(function* () {
  const { documents } = yield* Database
  const commit = yield* GroupCommit.make
  const send = (operations: Move["steps"], checks: Move["steps"] = []) =>
    commit({ checks, operations, length: lengthOf(operations) })

  return Effect.fnUntraced(function* ({ last, steps }: Move, all: ReadonlyArray<Stored>) {
    const inOrder = all.toSorted((one, other) => rankOf(one) - rankOf(other))
    const [first, rest] = Arr.splitAt(inOrder, requestsMax)
    const end = [...last, ...first.flatMap(removalOf)]
    if (steps.length + end.length <= operationsMax && lengthOf(steps) <= lengthMax)
      yield* send([...steps, ...end])
    else {
      const checks = [unchanged(first[0]!)]
      yield* Effect.forEach(steps, (step) => send([step], checks), { concurrency: 32 })
      yield* send(end)
    }
    yield* deleteAll(documents, rest)
  })
})

/** Returns the function that moves a run. Its `ownerOf` names the other node that owns a shard. */
export const make = Effect.fnUntraced(function* ({ reads, store }: Options) {
  const requests = yield* open(Requests)
  const [read, write] = [yield* makeRead(reads), yield* makeWrite]

  /** Looks in the order in which a run moves, and so cannot miss it. */
  const hasJournal = Effect.fnUntraced(function* ({ entity, executionId, workflow }: OldRun) {
    const primaryKey = hashOf(`${workflowPrefix}${workflow}/${executionId}/run/`)
    const old = yield* requests.read({ filter: { primaryKey } }, fromLocalReplica)
    if (old.found.length > 0) return true
    const found = yield* store.getRun(entity)
    return found !== undefined && !found.document.isShrunk
  })

  const importOf = Effect.fnUntraced(function* (old: OldRun, own: Stored, all: Array<Stored>) {
    const { run, steps } = journalOf(old, own, all)
    const links = yield* Effect.filter(linksOf(own, all), ({ parent }) => hasJournal(parent))
    const move: Move = {
      steps: [
        // A mutation of the step may have left its outcome in the journal already.
        ...steps.map((step) => putStep(step, step.exit === undefined ? "setOnInsert" : "set")),
        ...links.map((link) => putStep(childStepOf(old, own, link), "setOnInsert"))
      ],
      // A full database would refuse an `AddDocument`.
      last: [Store.updateRun(run._id, { upsert: true, replace: run, if: { id: null } })]
    }
    return move
  })

  return Effect.fnUntraced(function* (old: OldRun, ownerOf: (shard: string) => string | undefined) {
    const all = yield* read(old)
    if (all === undefined || all.length === 0) return { _tag: "Changed" } as Outcome
    const hasRun = (yield* store.getRun(old.entity)) !== undefined
    // A second start was logged after the run had moved, so it begins no step. Nor does a held run.
    const working = all.find((each) => isWorking(each) && !(hasRun && each.tag === "run"))
    const owner = working && !all.some(isHeld) ? ownerOf(working.document.shard) : undefined
    if (owner !== undefined) return { _tag: "InStep", owner } as Outcome
    const own = hasRun ? undefined : all.find(({ tag }) => tag === "run")
    const move = own === undefined ? mergeOf(old, all, hasRun) : yield* importOf(old, own, all)
    return yield* write(move, all).pipe(
      Effect.as<Outcome>({ _tag: own === undefined ? "Merged" : "Moved" }),
      Effect.catchIf(isObsolete, () => Effect.succeed<Outcome>({ _tag: "Changed" }))
    )
  })
})
