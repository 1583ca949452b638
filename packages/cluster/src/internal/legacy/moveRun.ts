/**
 * Moves one run from Effect's store into the journal (WF42).
 *
 * One write adds the run and deletes its request, unless that has changed since it was read. So any node may try, at
 * any time. Only a run at rest is taken: to go on from there, Effect's engine has to write, and so learns of the
 * switch. What comes later, from a node that had not learned of it, is merged into the journal.
 */
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { hasReason, Replies } from "../storage/collections.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import * as Store from "../workflows/store.ts"
import { deletionOf } from "../entities/deletion.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import { childStepOf, journalOf, linksOf, type Stored, storedOf, waitsOf } from "./conversion.ts"
import { type RunRequests, unchanged } from "./runRequests.ts"
import type { Runs } from "./runs.ts"
import type { Entry } from "./runTable.ts"

export interface Options {
  readonly reads: MessageReads
  readonly runs: Runs
  readonly requests: RunRequests
  readonly ownership: Ownership
  readonly store: Store.Store
  /** The workflows that this node has given to Effect's engine. */
  readonly registered: ReadonlySet<string>
}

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

const isOvertaken = hasReason("RevisionMismatch", "DocumentNotFound", "ConditionFailed")
const isWorking = ({ document, tag }: Stored) =>
  document.isPending && (tag === "run" || tag === "activity")
const isHeld = ({ document }: Stored) => document.isPending && document.held !== undefined

/** The order of deletion: the run, and then what may still store a result. A timer that outlived its run would never be found. */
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

const putStep = (step: Store.Step, how: "set" | "setOnInsert") => {
  const { _id, ...fields } = step
  return Store.putStep(step, { [how]: fields })
}

const lengthOf = (operations: ReadonlyArray<SingleOperation>) => JSON.stringify(operations).length

/** For requests without a run, and for the second start of a run that the journal has. */
const mergeOf = ({ entity, sinceMs }: Entry, all: ReadonlyArray<Stored>, hasRun: boolean): Move => {
  const { isCancelled, signals } = waitsOf(entity, all)
  return {
    steps: signals.map((signal) => putStep(signal, "setOnInsert")),
    last: [
      ...(hasRun || signals.length === 0 ? [] : [Store.markOrphan(entity, sinceMs)]),
      ...(isCancelled ? Store.cancellationOf(entity, "safe") : [Store.wake([entity])])
    ]
  }
}

export const make = Effect.fnUntraced(function* (options: Options) {
  const { ownership, reads, registered, requests, runs, store } = options
  const commit = yield* GroupCommit.make

  /** Checks that prove that no node executes the run: this one owns its shard, and lacks its workflow. */
  const proofOfRest = ({ shard, workflow }: Entry) =>
    registered.has(workflow) ? undefined : ownership.fence(shard)

  const hasJournal = Effect.fnUntraced(function* (id: string) {
    if ((yield* runs.current).get(id) !== undefined) return true
    const found = yield* store.getRun(id)
    return found !== undefined && !found.document.isShrunk
  })

  const importOf = Effect.fnUntraced(function* (entry: Entry, own: Stored, all: Array<Stored>) {
    const { run, steps } = journalOf(entry, own, all)
    const links = yield* Effect.filter(linksOf(own, all), ({ parent }) => hasJournal(parent))
    const move: Move = {
      steps: [
        // A mutation of the step may have left its outcome in the journal already.
        ...steps.map((step) => putStep(step, step.exit === undefined ? "setOnInsert" : "set")),
        ...links.map((link) => putStep(childStepOf(entry, own, link), "setOnInsert"))
      ],
      // A full database would refuse an `AddDocument`.
      last: [Store.updateRun(run._id, { upsert: true, replace: run, if: { id: null } })]
    }
    return move
  })

  const write = Effect.fnUntraced(function* (
    { last, steps }: Move,
    all: ReadonlyArray<Stored>,
    checks: ReadonlyArray<SingleOperation>
  ) {
    const send = (operations: ReadonlyArray<SingleOperation>, guards = checks) =>
      commit({ checks: guards, operations, length: lengthOf(operations) })
    const inOrder = all.toSorted((one, other) => rankOf(one) - rankOf(other))
    const [first, rest] = Arr.splitAt(inOrder, requestsMax)
    const end = [...last, ...first.flatMap(removalOf)]
    if (steps.length + end.length <= operationsMax && lengthOf(steps) <= lengthMax)
      yield* send([...steps, ...end])
    else {
      const guards = [...checks, unchanged(first[0]!)]
      yield* Effect.forEach(steps, (step) => send([step], guards), { concurrency: 32 })
      yield* send(end)
    }
    yield* requests.deleteRequests(rest)
  })

  /** Returns whether it has moved the run. It does not if the run is in a step, or has changed meanwhile. */
  const move = Effect.fnUntraced(
    function* (entry: Entry) {
      const found = (yield* requests.of([entry])).get(entry.entity) ?? []
      const replies = yield* reads.lastRepliesOf(found.map(({ document }) => document))
      const all = found.map((each) => storedOf(each, replies.get(each.document._id)))
      const isTorn = all.some(({ document, reply }) => document.lastReply !== reply?.id)
      if (all.length === 0 || isTorn) return false
      const hasRun = (yield* store.getRun(entry.entity)) !== undefined
      // A second start was logged after the switch, so it begins no step. Effect's engine may never answer it, if its
      // entity still waits for the reply to the first, which the import has deleted.
      const mayWork = all.some((each) => isWorking(each) && !(hasRun && each.tag === "run"))
      const checks = mayWork && !all.some(isHeld) ? proofOfRest(entry) : []
      if (checks === undefined) return false
      const own = all.find(({ tag }) => tag === "run")
      const planned =
        own === undefined || hasRun ? mergeOf(entry, all, hasRun) : yield* importOf(entry, own, all)
      yield* write(planned, all, checks)
      return true
    },
    Effect.catchTag("BatchRefused", (error) =>
      isOvertaken(error) ? Effect.succeed(false) : Effect.fail(error)
    )
  )

  return {
    move,
    /** Whether the table shows that `move` would leave it, unless it is a second start. */
    isBusy: (entry: Entry) =>
      entry.run?.state === "running" && !entry.held?.size && proofOfRest(entry) === undefined
  }
})
