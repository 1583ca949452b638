/** Elects a leader among the nodes, for the work that one does for all. Safety does not depend on it. */
import type { EngineNode, EngineStatus } from "@distri/log/protocol/LogEngine"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import type { Server } from "./server/server.ts"

const leaseMs = 4000
const renewMs = 1000

/**
 * Takes, renews or gives up the lease, and returns it. One that ends too late is from before the clock was set back.
 * A leader that has restarted begins a new term.
 * The commit waits for no standby, so that a cloud whose writes wait for one still has a leader to say so.
 */
const renewSql = (schema: string) => `with taken as (
    update ${schema}.leader set node = $1, address = $2,
      term = term + ((node, address) is distinct from ($1, $2) or until < clock_timestamp() or $4)::int,
      until = clock_timestamp() + case when $3 then interval '0' else interval '${leaseMs} ms' end
    where case when until between clock_timestamp() and clock_timestamp() + interval '${2 * leaseMs} ms'
      then (node, address) = ($1, $2) else not $3 end
    returning *, set_config('synchronous_commit', 'local', true))
  select node, address, term, 1000 * (date_part('epoch', until) - date_part('epoch', clock_timestamp())) as left_ms
  from (select node, address, term, until from taken union all select * from ${schema}.leader limit 1) lease`

type Row = NonNullable<EngineStatus["leader"]> & { readonly term: number; readonly left_ms: number }

export const start = Effect.fnUntraced(function* (
  { query, schema }: Server,
  { address, mayLead = true, node }: EngineNode["Service"]
) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const sql = renewSql(schema)
  let lease = { holder: undefined as EngineStatus["leader"], term: 0, endMs: 0 }
  let hasResigned = !mayLead

  const renew = Effect.gen(function* () {
    // Counted from before the request, the lease ends here no later than on the server (PG17).
    const askedMs = nowMs()
    const [row] = yield* query({ sql, params: [node, address, hasResigned, lease.term === 0] })
    const { left_ms, term, ...holder } = row as never as Row
    lease = { holder, term, endMs: askedMs + left_ms }
  }).pipe(Semaphore.makeUnsafe(1).withPermit, Effect.ignore)

  const isOwn = () => lease.holder?.node === node && lease.holder.address === address
  const leader = () =>
    nowMs() < lease.endMs && !(hasResigned && isOwn()) ? lease.holder : undefined

  yield* renew
  yield* Effect.forkScoped(Effect.forever(Effect.delay(renew, renewMs)))
  return {
    leads: Effect.sync(() => leader() !== undefined && isOwn()),
    current: () => ({ leader: leader(), term: lease.term }),
    /** If the server does not answer in time, the lease runs out. */
    resign: Effect.suspend(() => {
      hasResigned = true
      return isOwn() ? Effect.ignore(Effect.timeout(renew, renewMs)) : Effect.void
    })
  }
})
