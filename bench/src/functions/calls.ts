/** The contenders that make one call for each operation. `functions.ts` names the tasks. */
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import { makeWriteLoop } from "../log/distri.ts"
import { Echo, makePeople, Name, People, SessionName, Visit } from "./app.ts"

export const serve = () => Cloud.serve("memory", import.meta.url)

/** So many more than the calls in flight that no two of those meet at one document. */
const people = makePeople(1000)

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  const task = new URL(import.meta.url).searchParams.get("task")!
  if (task === "add") return makeWriteLoop(client)
  const stored = client.collection(People)
  await Effect.runPromise(Effect.andThen(stored.create, stored.addAll(people)))
  const service = { mutation: Visit, linearizable: Name, session: SessionName }[task] ?? Echo
  let calls = 0
  const loop = loopEffect(
    Effect.suspend(() => client.call(service, people[calls++ % people.length]!._id))
  )
  return async (load) => ({ ...(await loop(load)), leader: await Cloud.leaderOf(client) })
}
