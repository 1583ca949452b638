/** Chooses the client for the options of `connect`, and builds it. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { identity } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { Client } from "@distri/core/Client"
import type { FullClient } from "@distri/core/client/protocol/ClientMembers"
import { clientKey } from "@distri/core/client/protocol/clientKey"
import { LazyClient } from "@distri/core/client/LazyClient"
import * as Options from "@distri/rpc/base/Options"
import * as GatewayTransport from "@distri/gateway/GatewayTransport"
import type { Connection, ConnectOptions } from "./Cloud.ts"
import { makeCloud } from "./makeCloud.ts"
import { Runner } from "./runner.ts"

const checkOptions = Options.checker<ConnectOptions>(
  "connect",
  {
    seeds: Options.list,
    key: Options.text,
    cluster: Options.text,
    name: Options.text,
    operator: Options.boolean,
    warm: Options.nonNegative,
    url: true,
    token: (value) => ["string", "function"].includes(typeof value) || "a string or a function",
    ordered: Options.boolean,
    layer: (value) => Layer.isLayer(value) || "a layer that provides Client"
  },
  {
    synonyms: { nodes: "seeds", gateway: "url", keyFile: "key", user: "use cloud.as(Me, user)" }
  }
)

/** The options of each kind of connection. */
const kinds: ReadonlyArray<ReadonlyArray<keyof ConnectOptions>> = [
  ["seeds", "key", "name", "cluster", "operator", "warm"],
  ["url", "token", "ordered"],
  ["layer"]
]

/** The client's fibers run in `base`. */
export const connectWith = async (
  options: ConnectOptions | undefined,
  toNodes: (options: ConnectOptions) => Layer.Layer<Client, unknown>,
  base = Context.empty()
): Promise<Connection> => {
  checkOptions(options)
  const given: ConnectOptions = Object.fromEntries(
    Object.entries(options ?? {}).filter(([, value]) => value !== undefined && value !== null)
  )
  const [first, second] = kinds.flatMap((names) => names.find((name) => name in given) ?? [])
  if (second !== undefined)
    throw new TypeError(
      `connect cannot take both ${first} and ${second}: it connects to nodes (seeds, key), to a gateway (url, token), or through a layer`
    )
  const { layer, ordered, token, url } = given
  if (url !== undefined)
    return open(
      GatewayTransport.connect(LazyClient.layer, { url, token, ordered }),
      LazyClient,
      /* isGateway */ true,
      base
    )
  if (token !== undefined) throw new TypeError("a token is for a gateway; give connect its url too")
  if (ordered !== undefined)
    throw new TypeError("ordered is for a gateway; give connect its url too")
  return open(layer ?? toNodes(given), fullClient, /* isGateway */ false, base)
}

/** By its key, because the class would put the database's code into every page. */
const fullClient = Effect.map(Context.Service<Client, FullClient>(clientKey), (client) => ({
  ...client,
  database: Effect.succeed(client),
  pin: identity
}))

const open = async <I>(
  layer: Layer.Layer<I, unknown>,
  getClient: Effect.Effect<LazyClient["Service"], never, I>,
  isGateway: boolean,
  base: Context.Context<never>
) => {
  const scope = Scope.makeUnsafe()
  const [context, client] = await Layer.buildWithScope(layer, scope).pipe(
    Effect.flatMap((context) =>
      Effect.zip(
        Effect.succeed(Context.merge(base, context)),
        Effect.provideContext(getClient, context)
      )
    ),
    Effect.onError(() => Scope.close(scope, Exit.void)),
    Effect.runPromiseWith(base)
  )
  const runner = new Runner(context)
  let closing: Promise<void> | undefined
  const close = () => {
    runner.close(
      new Error(
        "the client is closed; await its calls before you close it. One that had begun may still take effect"
      )
    )
    return (closing ??= Effect.runPromiseWith(context)(Scope.close(scope, Exit.void)))
  }
  const cloud = makeCloud({ client, runner, isGateway })
  return { ...cloud, close, [Symbol.asyncDispose]: close }
}
