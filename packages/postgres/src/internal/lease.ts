/** Elects a leader among the nodes, for the work that one does for all. Safety does not depend on it. */
import type { EngineNode, EngineStatus } from "@distri/core/log/LogEngine"
import * as Effect from "effect/Effect"
import type { Follower } from "./follower.ts"
import type { Server } from "./server.ts"

export const start = Effect.fnUntraced(function* (
  { query, schema }: Server,
  follower: Follower,
  { address, node }: EngineNode["Service"]
) {
  let lease: Pick<EngineStatus, "leader" | "term"> = { leader: undefined, term: 0 }
  let hasResigned = false

  const renew = Effect.gen(function* () {
    const [row] = yield* query({
      sql: `with taken as (
          update ${schema}.leader set term = term + (address is distinct from $2)::int, node = $1, address = $2,
            until = case when $3 then '-infinity' else clock_timestamp() + interval '4 s' end
          where address = $2 or (until < clock_timestamp() and not $3) returning *)
        select node, address, term from taken union all select node, address, term from ${schema}.leader limit 1`,
      params: [node, address, hasResigned]
    })
    const { term, ...leader } = row as never as EngineStatus["leader"] & { readonly term: number }
    lease = { leader, term }
  })

  yield* Effect.ignore(renew)
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.ignore(renew), 1000)))
  return {
    leads: Effect.sync(() => !hasResigned && lease.leader?.address === address),
    status: Effect.sync((): EngineStatus => ({
      ...lease,
      commit: follower.head().version,
      faultTolerance: 0
    })),
    resign: Effect.suspend(() => {
      hasResigned = true
      return Effect.ignore(renew)
    })
  }
})
