/** Gives a program without Effect a gateway's handler, which starts and connects with its first request. */
import { Client } from "@distri/core/Client"
import * as Options from "@distri/rpc/base/Options"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { CloudOptions, GatewayHandler, MountedGateway } from "./GatewayOptions.ts"
import { closed } from "./http/mounted.ts"
import { Problem } from "./http/problem.ts"
import { reject } from "./http/server.ts"
import { toResponse } from "./http/webExchange.ts"

/** `cloud` provides what `makeHandler` requires. */
export const mount = (
  makeHandler: Effect.Effect<GatewayHandler, unknown, unknown>,
  cloud: CloudOptions | Layer.Any
): MountedGateway => {
  const layer = Layer.isLayer(cloud) ? Layer.provideMerge(cloud, DistriNode.layer) : connect(cloud)
  const scope = Scope.makeUnsafe()
  const start = Effect.gen(function* () {
    const attempt = yield* Scope.fork(scope)
    return yield* Layer.build(layer).pipe(
      Effect.flatMap((context) => Effect.provideContext(makeHandler, context)),
      Scope.provide(attempt),
      Effect.onError((cause) => Scope.close(attempt, Exit.failCause(cause)))
    )
  }) as Effect.Effect<GatewayHandler, unknown>

  let started: Promise<GatewayHandler> | undefined
  let closing: Promise<void> | undefined
  /** After a start that fails, the next request tries again. */
  const handler = () =>
    (started ??= closing
      ? Promise.resolve(refusing)
      : Effect.runPromise(start).catch((error) => {
          started = undefined
          throw error
        }))
  const close = () =>
    (closing ??= Promise.allSettled([started]).then(() =>
      Effect.runPromise(Scope.close(scope, Exit.void))
    ))
  return {
    fetch: (request) => handler().then(({ fetch }) => fetch(request)),
    fetchFrom: (address, request) => handler().then(({ fetchFrom }) => fetchFrom(address, request)),
    upgrade: (request, socket, head) => {
      socket.on("error", () => socket.destroy())
      handler().then(
        ({ upgrade }) => upgrade(request, socket, head),
        (error) => {
          Effect.runFork(Effect.logError(notStarted.detail, error))
          reject(request.socket, notStarted)
        }
      )
    },
    close,
    [Symbol.asyncDispose]: close
  }
}

const notStarted = new Problem(500, "the gateway could not start")

const refusing: GatewayHandler = {
  fetch: () => Promise.resolve(toResponse(closed)),
  fetchFrom: () => Promise.resolve(toResponse(closed)),
  upgrade: ({ socket }) => reject(socket, closed)
}

const checkCloud = Options.checker<CloudOptions>(
  "the second argument of Gateway.mount",
  { seeds: Options.list, key: Options.text, cluster: Options.text },
  { synonyms: { nodes: "seeds" } }
)

/** Reads the environment only when it is built, since a framework's build may lack the variables. */
const connect = (options: unknown) => {
  checkCloud(options)
  const { cluster, key, seeds } = options as CloudOptions
  return Layer.suspend(() =>
    Client.layer({ seeds: seeds ?? DistriNode.clientSettings().seeds, ...(cluster && { cluster }) })
  ).pipe(Layer.provideMerge(key === undefined ? DistriNode.layer : DistriNode.layerKey(key)))
}
