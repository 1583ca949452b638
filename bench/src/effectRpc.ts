/** Effect's own RPC over TCP, with its binary serialization and default options. */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcSerialization from "effect/rpc/RpcSerialization"
import * as RpcServer from "effect/rpc/RpcServer"
import * as Scope from "effect/Scope"
import * as SocketServer from "effect/socket/SocketServer"

/** Starts the server on a free port, and returns the port. */
export const serve = async (
  server: Layer.Layer<never, never, RpcServer.Protocol>
): Promise<number> => {
  const runtime = ManagedRuntime.make(
    server.pipe(
      Layer.provide(RpcServer.layerProtocolSocketServer),
      Layer.provide(RpcSerialization.layerSchemaBinary()),
      Layer.provideMerge(NodeSocketServer.layer({ host: "127.0.0.1", port: 0 }))
    )
  )
  const { address } = await runtime.runPromise(
    Effect.flatMap(SocketServer.SocketServer, Effect.succeed)
  )
  return "port" in address ? address.port : 0
}

/** A runtime with the services that `RpcClient.make` needs. */
export const makeClientRuntime = (port: number) =>
  ManagedRuntime.make(
    Layer.merge(
      RpcClient.layerProtocolSocket().pipe(
        Layer.provide(RpcSerialization.layerSchemaBinary()),
        Layer.provide(NodeSocket.layerNet({ host: "127.0.0.1", port }))
      ),
      Layer.effect(Scope.Scope, Effect.scope)
    )
  )
