/** Distri in the bulk benchmark: a service that echoes bytes, called by name. */
import * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as CloudOfOne from "../cloudOfOne.ts"
import { bodyBytesOf } from "./bulk.ts"

const bodyBytes = bodyBytesOf(import.meta.url)

class Echo extends Service.make("Echo", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array,
  repeat: "pure"
}) {}

export const serve = () => CloudOfOne.serve(Echo, Echo.toLayer(Effect.succeed))

export const connect: Contender["connect"] = async (port) => {
  const client = await CloudOfOne.connect(port)
  return loopEffect(client.sendData(new Uint8Array(bodyBytes).fill(7), "Echo"))
}
