/** Mutations that all read one counter and write it back. After each run it must equal the number of calls. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import { People, Visit } from "../functions/app.ts"
import * as Cloud from "../log/Cloud.ts"
import { withCountCheck } from "../log/writes.ts"

export { serve } from "../functions/calls.ts"

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  const people = client.collection(People)
  const ada = { _id: "ada", name: "Ada", visits: 0 }
  await Effect.runPromise(Effect.andThen(people.create, people.add(ada)))
  const count = async () =>
    Option.getOrThrow(await Effect.runPromise(people.get(ada._id))).document.visits
  const loop = loopEffect(Effect.suspend(() => client.call(Visit, ada._id)))
  return withCountCheck(loop, { count, leader: () => Cloud.leaderOf(client) })
}
