/** A client of a rehearsal. It calls the services of its own release, with the values of stored documents. */
import { Client } from "@distri/core/Client"
import type * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import type { Random } from "../random/Random.ts"
import { Caller } from "./Caller.ts"
import { Calls, obstacleOf, type OnEnd } from "./Calls.ts"
import type { CheckOptions } from "./CheckOptions.ts"
import type { Memory } from "./Memory.ts"

interface Options extends Pick<CheckOptions, "except" | "users"> {
  /** The services to call now. */
  readonly services: () => ReadonlyArray<Service.Any>
  readonly memory: Memory
  readonly nextId: () => number
  readonly onEnd: OnEnd
  readonly random: Random
}

const pauseMs = 100
/** For each service. More would only pile up in an outage, and take most of the run's time after it. */
const underWayMax = 3

/** Calls the services in turn, for ever. */
export const callForEver = Effect.fnUntraced(function* (options: Options) {
  const { except = [], memory, nextId, onEnd, random, services, users } = options
  const calls = new Calls(yield* Client, memory, onEnd)
  const caller = new Caller(random, memory, users)
  const underWay = new Map<Service.Any, number>()
  const count = (service: Service.Any, by: number) =>
    Effect.sync(() => underWay.set(service, (underWay.get(service) ?? 0) + by))
  for (let turn = 0; ; turn++) {
    yield* Effect.sleep(pauseMs)
    const all = services().filter(
      (each) => !obstacleOf(each) && !except.some((other) => Object(other)._tag === each._tag)
    )
    const service = all[turn % all.length]
    if (service === undefined || underWay.get(service) === underWayMax) continue
    const call = caller.draw(service)
    const request = call && calls.prepare(service, { ...call, id: nextId() })
    if (request === undefined) continue
    yield* count(service, 1)
    yield* Effect.forkChild(Effect.ensuring(calls.make(request), count(service, -1)))
  }
})
