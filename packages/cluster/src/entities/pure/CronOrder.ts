/**
 * Keeps the runs of one cron job apart and in order (WF81).
 *
 * In Effect's `ClusterCron` each time is an entity of its own, on any node, and a run schedules the next when it ends.
 * But its singleton also schedules the next time whenever it starts or moves, even while a run is overdue or under
 * way. That begins a second chain. Here its run waits for the earlier one, and is then skipped, which ends that chain.
 */
import type { Request } from "../../storage/collections.ts"
import type { Pending } from "./Inbox.ts"

/** No runner may be left for a shard group that the job had earlier. */
const groupOf = ({ shard }: Request) => shard.slice(0, shard.lastIndexOf(":"))

/** The messages of one entity are in order already, and one that is held holds nothing up. */
const competes = (other: Request, run: Request) =>
  other.deliverAt > 0 &&
  other.entity !== run.entity &&
  other.held === undefined &&
  groupOf(other) === groupOf(run)

/** A pending run of the same job that has to end before `run` begins. */
export const findEarlier = (run: Request, pending: ReadonlyArray<Pending>): Request | undefined =>
  pending.find(({ request }) => competes(request, run) && request.deliverAt < run.deliverAt)
    ?.request

/**
 * Whether `run` comes too late to begin. `pending` has the runs on the job's schedule, and `last` is the run that has
 * ended last without being skipped.
 */
export const isPassedOver = (
  { position, request: run }: Pending,
  pending: ReadonlyArray<Pending>,
  last: Pending | undefined,
  nowMs: number
): boolean => {
  // A crash may have interrupted it, or an operator has asked for it.
  if (run.deliveries !== undefined || run.retries !== undefined) return false
  const later = pending.filter(
    ({ request }) => competes(request, run) && request.deliverAt > run.deliverAt
  )
  // One that was stored first and is due may not have waited.
  if (later.some((each) => each.position < position && each.request.deliverAt <= nowMs)) return true
  if (last === undefined) return false
  if (last.request.deliverAt > run.deliverAt) return true
  // The run before has outlasted this time, and has scheduled a later one.
  return last.request.finishedAt! > run.deliverAt && later.some((each) => each.position < last.rev)
}
