/** Effect RPC in the stream benchmark. */
import * as Rpc from "effect/rpc/Rpc"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcServer from "effect/rpc/RpcServer"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Contender } from "../Benchmark.ts"
import * as EffectRpc from "../effectRpc.ts"
import { Person } from "../request/Message.ts"
import { loopStream, streamPeople } from "./stream.ts"

const ChunkSize = Schema.Number

class Group extends RpcGroup.make(
  Rpc.make("People", { payload: ChunkSize, success: Person, stream: true })
) {}

export const serve = () =>
  EffectRpc.serve(Layer.provide(RpcServer.layer(Group), Group.toLayer({ People: streamPeople })))

export const connect: Contender["connect"] = async (port) => {
  const client = await EffectRpc.makeClientRuntime(port).runPromise(RpcClient.make(Group))
  // Suspended, so that each run of the stream makes a new request.
  return loopStream((chunkSize) => Stream.suspend(() => client.People(chunkSize)))
}
