/** A client of a rehearsal. It calls the services of its own release, with the values of stored documents. */
import { Client } from "@distri/core/client/Client"
import type * as Service from "@distri/core/rpc/Service"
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

/** Calls the services in turn, for ever. */
export const callForEver = Effect.fnUntraced(function* (options: Options) {
  const { except = [], memory, nextId, onEnd, random, services, users } = options
  const calls = new Calls(yield* Client, memory, onEnd)
  const caller = new Caller(random, memory, users)
  for (let turn = 0; ; turn++) {
    yield* Effect.sleep(pauseMs)
    const all = services().filter(
      (each) => !obstacleOf(each) && !except.some(({ _tag }) => _tag === each._tag)
    )
    const service = all[turn % all.length]
    const call = service && caller.draw(service)
    const request = call && calls.prepare(service, { ...call, id: nextId() })
    if (request !== undefined) yield* Effect.forkChild(calls.make(request))
  }
})
