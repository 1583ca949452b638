/** Defines the service that reports a node's threads. It is apart, because `Stats` and `UpdateInfo` cannot gain fields. */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Service from "../rpc/Service.ts"
import type { UpdateInfo } from "../rpc/UpdateInfo.ts"

/**
 * The thread pools of a node: one for each `Threads.layer`. A node without threaded services does not offer it.
 *
 * @category services
 */
export class ThreadStats extends Service.make("distri/ThreadStats", {
  success: Schema.Array(
    Schema.Struct({
      /** Each with the number of threads that it may use. Clients do not see the services for nodes. */
      services: Schema.Array(Schema.Struct({ name: Schema.String, concurrency: Schema.Int })),
      /** The size to which the pool may grow. */
      threads: Schema.Int,
      busy: Schema.Int,
      /** The calls that wait for a thread. */
      queued: Schema.Int,
      /** The threads that have failed or were stopped by force, since the node started. */
      replaced: Schema.Int
    })
  ),
  repeat: "read",
  always: true
}) {}

export type PoolStats = Service.Success<typeof ThreadStats>[number]

export const hasThreads = memoize(({ services }: Pick<UpdateInfo, "services">): boolean =>
  services.some(({ name }) => name === ThreadStats._tag)
)

/** A batch sets this header: the milliseconds that a call may run, from when it gets a thread. It is a wire format. */
export const runTimeoutHeader = "distri-run-timeout"
