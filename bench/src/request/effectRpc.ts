/** Effect RPC in the request benchmark: a typed echo service. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcServer from "effect/rpc/RpcServer"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as EffectRpc from "../effectRpc.ts"
import { messageOf } from "./Message.ts"

const { schema, value } = messageOf(import.meta.url)

class Echoes extends RpcGroup.make(Rpc.make("Echo", { payload: schema, success: schema })) {}

export const serve = () =>
  EffectRpc.serve(Layer.provide(RpcServer.layer(Echoes), Echoes.toLayer({ Echo: Effect.succeed })))

export const connect: Contender["connect"] = async (port) => {
  const client = await EffectRpc.makeClientRuntime(port).runPromise(RpcClient.make(Echoes))
  return loopEffect(client.Echo(value))
}
