/** Runs a block of code as a query of this node, without a request. `read` of `@distri/cluster` is built on it. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { inQuery, Isolation } from "@distri/rpc/calls/isolation"
import type { Database } from "@distri/database/node/Database"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import { Redirect } from "@distri/rpc/request/RequestContext"
import { DbRead } from "../DbRead.ts"
import { Queries, readAt } from "../queries/runQuery.ts"
import { queriesFor } from "./serve.ts"
import { Topics } from "../Topics.ts"

/**
 * `block` gets the services of the calling fiber, and a `db` that has every write acknowledged before. It waits
 * while the database is unavailable. `name` appears in errors.
 *
 * @category models
 */
export type Run = <A, E>(name: string, block: Effect.Effect<A, E, DbRead>) => Effect.Effect<A, E>

const again = Schedule.spaced("200 millis")

/** Needs the context of a node. @category constructors */
export const make: Effect.Effect<Run, never, Database> = Effect.gen(function* () {
  const topics = yield* Topics
  const services = yield* queriesFor("read", topics.offered, topics.context)
  const { host } = Context.get(services, Queries)
  const isolated = Context.add(services, Isolation, inQuery)

  const run: Run = (name, block) =>
    Effect.retry(host.latest, again).pipe(
      Effect.flatMap((state) =>
        readAt({ host, name }, state, (reader) =>
          Effect.provideContext(block, Context.add(isolated, DbRead, reader))
        )
      ),
      Effect.catchCause((cause) => {
        const error = Cause.squash(cause)
        // An engine has not loaded the documents. A request would go to another node.
        return error instanceof Redirect || error instanceof WrappedRpcError
          ? Effect.delay(run(name, block), "200 millis")
          : Effect.failCause(cause)
      })
    ) as never
  return run
}) as never
