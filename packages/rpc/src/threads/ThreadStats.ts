/** Defines the service that reports a node's threads. It is apart, because `Stats` and `UpdateInfo` cannot gain fields. */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Service from "../service/Service.ts"
import type { UpdateInfo } from "../wire/UpdateInfo.ts"
import { PoolStats } from "./pure/ThreadLoads.ts"

/**
 * The thread pools of a node: one for each `Threads.layer`. A node without threaded services does not offer it.
 *
 * @category services
 */
export class ThreadStats extends Service.make("distri/ThreadStats", {
  success: Schema.Array(PoolStats),
  repeat: "read",
  always: true
}) {}

export const hasThreads = memoize(({ services }: Pick<UpdateInfo, "services">): boolean =>
  services.some(({ name }) => name === ThreadStats._tag)
)

/** A batch sets this header: the milliseconds that a call may run, from when it gets a thread. It is a wire format. */
export const runTimeoutHeader = "distri-run-timeout"
