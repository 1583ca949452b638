/** Distri in the request benchmarks: a typed echo service. */
import * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as CloudOfOne from "../cloudOfOne.ts"
import { messageOf } from "./Message.ts"

// The query string of this module's URL selects the payload.
const { schema, value } = messageOf(import.meta.url)

export class Echo extends Service.make("Echo", {
  payload: schema,
  success: schema,
  repeat: "pure"
}) {}

export const serve = () => CloudOfOne.serve(Echo, Echo.toLayer(Effect.succeed))

export const connect: Contender["connect"] = async (port) => {
  const client = await CloudOfOne.connect(port)
  return loopEffect(client.call(Echo, value))
}
