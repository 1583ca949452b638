/** Finds a node's threaded services, makes their threads the slots of admission control (TH2), and reports them. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Context from "effect/Context"
import { PeerIdentity } from "../request/Access.ts"
import { SlotsByService } from "../admission/slotsByService.ts"
import type { SharedSlots } from "../admission/pure/AdmissionState.ts"
import { CurrentRequest } from "../request/RequestContext.ts"
import * as Service from "../service/Service.ts"
import type { PoolStats } from "./pure/ThreadLoads.ts"
import { ThreadStats } from "./ThreadStats.ts"

/** `ThreadPool.ts` adds this to the registration of each handler, as `pool`. */
export interface PoolInfo {
  readonly threads: number
  replaced: number
}

/** `context` has the handlers. `part` is a `NodePart`. */
export const find = (
  services: ReadonlyMap<string, Service.Any>,
  context: Context.Context<never>
) => {
  const slotsByPool = new Map<PoolInfo, SharedSlots>()
  const slotsByService = new Map<string, SharedSlots>()
  for (const [name, { key }] of services) {
    const pool: PoolInfo | undefined = context.mapUnsafe.get(key)?.pool
    if (pool === undefined) continue
    const slots = slotsByPool.get(pool) ?? { size: pool.threads, running: 0, bulkheads: new Set() }
    slotsByPool.set(pool, slots)
    slotsByService.set(name, slots)
  }
  if (slotsByPool.size === 0) return { slotsByService, part: {} }

  const report = Effect.gen(function* () {
    const seesAll = (yield* PeerIdentity)._tag === "Node" || (yield* CurrentRequest).isOperator
    const isVisible = (name: string) =>
      seesAll || Service.callersOf(Service.optionsOf(services.get(name)!)) !== "nodes"
    return Array.from(slotsByPool, ([{ replaced }, slots]) => {
      const usage = usageOf(slots)
      const visible = usage.services.filter(({ name }) => isVisible(name))
      return {
        ...usage,
        replaced,
        services: visible.toSorted((a, b) => (a.name < b.name ? -1 : 1))
      }
    })
  })
  const handlers: Layer.Layer<never> = Layer.merge(
    ThreadStats.toLayer(() => report),
    Layer.succeed(SlotsByService, slotsByService)
  )
  return { slotsByService, part: { services: [ThreadStats], handlers } }
}

export const usageOf = ({
  bulkheads,
  running,
  size
}: SharedSlots): Omit<PoolStats, "replaced"> => ({
  services: Array.from(bulkheads, ({ concurrency, service }) => ({ name: service, concurrency })),
  threads: size,
  busy: running,
  queued: Array.from(bulkheads).reduce((sum, { queue }) => sum + queue.size, 0)
})
