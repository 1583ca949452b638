/** Sends a write that has succeeded again under a new key, as a provider repeats a webhook (SIM65). */
import * as Service from "@distri/rpc/service/Service"
import type { Random } from "../random/Random.ts"
import { writes } from "./Calls.ts"
import { isUpload } from "./files.ts"
import type { Memory } from "./Memory.ts"
import type { Call } from "./script/Script.ts"

/** Nobody waits for the answer of a service without a user, so its sender repeats it most. */
export const repeatRatioOf = (service: Service.Any): number =>
  !writes(service) ? 0 : Service.optionsOf(service).user === undefined ? 0.2 : 0.05

/** Up to `count` earlier calls of different services, and first of those without a user. */
export const drawRepeats = (
  random: Random,
  memory: Memory,
  services: ReadonlyArray<Service.Any>,
  count: number
): ReadonlyArray<Call> => {
  const present = new Set(memory.signedIn.map(({ person }) => person))
  const isPossible = (call: Call) => {
    const person = memory.makerOf({ call })
    return person === undefined || present.has(person)
  }
  const repeatable = services.filter((each) => writes(each) && !isUpload(each))
  return random
    .sample(repeatable, repeatable.length)
    .map((service) => ({ service, rank: random.next() * repeatRatioOf(service) }))
    .toSorted((a, b) => b.rank - a.rank)
    .flatMap(({ service }) => {
      const calls = memory.calls.map(({ call }) => call!)
      const call = random.pick(calls.filter((it) => it.call === service._tag && isPossible(it)))
      if (call === undefined) return []
      const { at: _at, id: _id, ...same } = call
      return [same]
    })
    .slice(0, count)
}
