/** Stores the results of a job's blocks in the job, on condition that its worker still has the claim. */
import type { Found } from "@distri/database/protocol/Documents"
import { rawOf } from "@distri/database/node/RawDatabase"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import { monotonicMs } from "../leases/runnerStorage.ts"
import { getLocal, type Job, Jobs } from "../storage/collections.ts"
import { type ClaimedJob, CurrentJob, JobLost } from "../storage/currentWork.ts"
import { receiptKeyOf } from "../storage/envelopes.ts"
import { resultOf } from "../transact/block.ts"
import type { Receipt } from "../transact/commit.ts"
import { additionOf, resultIn } from "../transact/receipts.ts"
import { type FindWork, type Node, once, pause } from "../transact/work.ts"
import { noRoom } from "./fullDatabase.ts"
import { replacesOwnJob } from "./withdrawals.ts"

/** Each attempt has a job object of its own. */
const namesOf = memoize<ClaimedJob, Set<string>>(() => new Set())

export const findJob: FindWork = (node, context) => {
  const job = Context.get(context, CurrentJob)
  if (job === undefined) return undefined
  return {
    fence: () => fenceOfJob(node, job),
    transact: (block, commit) => {
      const stored = commit(ofJob(node, job, block.name))
      return once(
        namesOf(job),
        block.name,
        Effect.flatMap(stored, (text) => resultOf(block, text))
      )
    }
  }
}

/** What the receipts and the fences of a job share. */
const accessToJob = ({ database }: Node, job: ClaimedJob) => {
  const { _id: id, claim, hasReplacedItself } = job
  const { collection } = Jobs
  const owner = job.name === undefined ? "a queue" : `the queue ${job.name}`
  const whyLost = () =>
    hasReplacedItself
      ? new Error(
          `a job of ${owner} has replaced itself, and so commits nothing more; offer its successor in its last transaction`
        )
      : new JobLost(
          `this attempt at a job of ${owner} ends here, because the job was withdrawn, or another worker has taken it over`
        )
  let shown = [false, false]
  const onFull = (isWaiting: boolean, isStalled = false) => {
    if (isWaiting === shown[0] && isStalled === shown[1]) return Effect.void
    const changes = isWaiting
      ? { set: { cause: noRoom, waits: 0, ...(isStalled && { stalledClaim: claim }) } }
      : { unset: ["cause", "waits", "stalledClaim"] }
    const update = { _tag: "UpdateDocument", collection, id, if: { claim }, ...changes } as const
    const updating = rawOf(database).documents.execute(update)
    return Effect.ignore(Effect.map(updating, () => (shown = [isWaiting, isStalled])))
  }
  return {
    shared: { owner, pause, isLeased: job.isLeased, onFull },
    get: Effect.flatMap(getLocal<Job>(database, collection, id), (found) =>
      found?.document.claim === claim ? Effect.succeed(found) : Effect.die(whyLost())
    ),
    // A transaction that replaces the job has read its claim, and so can commit only once.
    update: (changes: Operators, condition?: object) =>
      Effect.map(replacesOwnJob, (isReplaced): ReadonlyArray<SingleOperation> =>
        isReplaced
          ? []
          : [{ _tag: "UpdateDocument", collection, id, ...changes, if: { claim, ...condition } }]
      )
  }
}

const ofJob = (node: Node, job: ClaimedJob, name: string): Receipt => {
  const { get, shared, update } = accessToJob(node, job)
  const key = receiptKeyOf(name)
  let current: Found<Job>
  return {
    ...shared,
    // After a crash the job has been delivered more often.
    find: Effect.map(get, (found) =>
      resultIn((current = found).document, key, job.deliveries === 1)
    ),
    writesOf: (text) =>
      Effect.flatMap(
        additionOf(`a job of ${shared.owner}`, current, key, text),
        ({ changes, isNew }) => update(changes, isNew)
      )
  }
}

/** A claim that no other worker wants can outlast the idempotency key of a commit in doubt. */
const waitMaxMs = 5 * 60_000

export const fenceOfJob = (node: Node, job: ClaimedJob): Receipt => {
  const { get, shared, update } = accessToJob(node, job)
  let startMs: number | undefined
  return {
    ...shared,
    fenceOf: "checkpoint",
    // A refusal leaves no commit in doubt, so this wait may last.
    onFull: (isWaiting, isStalled) => {
      startMs = undefined
      return shared.onFull(isWaiting, isStalled)
    },
    find: Effect.flatMap(Effect.andThen(get, monotonicMs), (nowMs) =>
      nowMs - (startMs ??= nowMs) < waitMaxMs
        ? Effect.undefined
        : Effect.die(
            new JobLost("this attempt ends, because it has waited 5 minutes for the database")
          )
    ),
    // It changes nothing, because no count is below 0.
    writesOf: () => update({ max: { attempts: 0 } })
  }
}
