/** Lets the check decide when the job leases of a crashed process expire, so that no restart races a lease. */
import { Service } from "@distri/core"
import { Effect, Layer, Schema, Stream } from "effect"
import { SecureRandom } from "effect/crypto/SecureRandom"
import { Jobs, open } from "../../src/storage/collections.ts"
import { dueIn } from "../../src/jobs/stored.ts"

/** Outlasts the check. A restarted node ends its own earlier lease on shards, so only jobs need `ExpireLeases`. */
export const lease = "1 hour"

const suffixOf = (pid: number) => String(pid).padStart(7, "0")

/** A claim is a ULID. With this layer, it ends with the id of the process that holds it. */
export const layerMarkingClaims = Layer.effect(
  SecureRandom,
  SecureRandom.useSync((random) => ({
    ...random,
    ulid: Effect.map(random.ulid, (id) => id.slice(0, -7) + suffixOf(process.pid))
  }))
)

/** Makes the jobs due that these processes have claimed. */
export class ExpireLeases extends Service.make("ExpireLeases", {
  payload: Schema.Array(Schema.Int)
}) {}

export const expireLeases = ExpireLeases.toLayer(
  Effect.fnUntraced(function* (pids) {
    const jobs = yield* open(Jobs)
    const pending = yield* Stream.runCollect(jobs.stream({ filter: { state: "pending" } }))
    for (const { _id, claim } of pending.map(({ document }) => document))
      if (claim && pids.some((pid) => claim.endsWith(suffixOf(pid))))
        yield* jobs.updateOne({ _id, claim }, dueIn(0))
  }, Effect.orDie)
)
