/** What the tests of users, middleware and nested calls share: a user, a middleware, and nodes with a key. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { CloudNode, type CloudNodeOptions, MemoryTransport, User } from "../../src/index.ts"
import { cloudKey } from "../../../harness/callers.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), {
  trust: ["gateway"]
}) {}
export const ada = Me.as({ id: "ada" })
export const myId = Me.useSync(({ id }) => id)

export class Denied extends Schema.TaggedError<Denied>()("Denied", { why: Schema.String }) {}
export class Tenant extends Context.Service<Tenant, string>()("Tenant") {}
export class Tenancy extends RpcMiddleware.Service<Tenancy, { provides: Tenant }>()("Tenancy", {
  error: Denied
}) {}
export const tenancy = Layer.succeed(Tenancy, (effect, { headers }) =>
  headers["tenant"] === undefined
    ? new Denied({ why: "no tenant" })
    : Effect.provideService(effect, Tenant, headers["tenant"])
)

export type Needs = Scope.Scope | Layer.Success<typeof Base>

export const test = (
  name: string,
  body: () => Generator<Effect.Effect<unknown, unknown, Needs>, void, never>
) => simulated(name, () => Effect.provide(Effect.scoped(Effect.gen(body)), Base))

/** Starts a node that has the cloud key, by default at port 7401. */
export const startNode = Effect.fnUntraced(function* <Rpcs extends Rpc.Any, A, E, R>(
  group: RpcGroup.RpcGroup<Rpcs>,
  handlers: Layer.Layer<A, E, R>,
  options: Partial<CloudNodeOptions> = {}
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const layer = CloudNode.layer(group, {
    listen: address(7401),
    database: () => true,
    ...options
  }).pipe(Layer.provide(handlers), Layer.provide(MemoryTransport.layerAs(cloudKey)))
  const context = yield* Layer.buildWithScope(layer, scope)
  return { context, stop: Scope.close(scope, Exit.void) }
})

/** The result, or the tag of the error. */
export const tagOf = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  effect.pipe(Effect.catch(({ _tag }) => Effect.succeed(_tag)))

export const json = (value: unknown) => new TextEncoder().encode(JSON.stringify(value))
export const parse = (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes))
