/** Distri in the stream benchmark. */
import * as Service from "@distri/rpc/service/Service"
import * as Schema from "effect/Schema"
import type { Contender } from "../Benchmark.ts"
import * as CloudOfOne from "../cloudOfOne.ts"
import { Person } from "../request/Message.ts"
import { loopStream, streamPeople } from "./stream.ts"

class People extends Service.make("People", {
  payload: Schema.Number,
  success: Person,
  stream: true
}) {}

export const serve = () => CloudOfOne.serve(People, People.toLayer(streamPeople))

export const connect: Contender["connect"] = async (port) => {
  const client = await CloudOfOne.connect(port)
  return loopStream((chunkSize) => client.stream(People, chunkSize))
}
