/** Adds to a node what its queries and mutations need. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type { Database } from "@distri/database/node/Database"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { MutationContext, PayloadCheck, UserCheck } from "@distri/rpc/server/intercept"
import * as Service from "@distri/rpc/service/Service"
import { userCheck, visibleTo } from "../queries/plainServices.ts"
import { byGate } from "../access/policies.ts"
import { payloadCheck } from "../files/access.ts"
import { LiveService } from "../protocol/LiveService.ts"
import { definitionKey, Runner } from "../definition.ts"
import { Mutations } from "../mutations/mutations.ts"
import { serve as serveMutation } from "../mutations/runMutation.ts"
import { Outermost, Queries, runNested, serve as serveQuery } from "../queries/runQuery.ts"
import { trackForks } from "../run/plainForks.ts"
import { serveLive } from "../live/serve.ts"

export type Services = ReadonlyMap<string, Rpc.Any>

const ofKind = (services: Services, kind: "query" | "mutation") =>
  (Array.from(services.values()) as Array<Service.Any>).filter(
    (service) => Service.optionsOf(service).kind === kind
  )

export const servicesFor = (services: Services) =>
  (ofKind(services, "query").length > 0
    ? RpcGroup.make(LiveService)
    : RpcGroup.make()) as unknown as RpcGroup.RpcGroup<never>

export const layer = (services: Services, node: string) => {
  const [queries, mutations] = [ofKind(services, "query"), ofKind(services, "mutation")]
  const checkHandlers = Effect.forEach([...queries, ...mutations], checkHandler)
  return Layer.mergeAll(
    Layer.effect(UserCheck, Queries.useSync(installAccess)),
    Layer.effect(
      PayloadCheck,
      Effect.map(RawDatabase, (raw) =>
        payloadCheck(raw, services as ReadonlyMap<string, Service.Any>)
      )
    ),
    Layer.succeed(MutationContext, trackForks),
    mutations.length === 0 ? Layer.empty : Layer.effect(Mutations, Mutations.make()),
    queries.length === 0 ? Layer.empty : Layer.unwrap(serveLive(queries, node))
  ).pipe(
    Layer.provideMerge(
      Layer.effect(
        Queries,
        Effect.andThen(checkHandlers, Queries.make(services as ReadonlyMap<string, Service.Any>))
      )
    ),
    Layer.provideMerge(Layer.succeed(Runner, runner))
  )
}

/** Gives the gate of the node its lookups and rules. */
const installAccess = (queries: Queries["Service"]) => {
  const { gate } = queries.host
  byGate.set(gate, queries.policies)
  gate.visibleTo = visibleTo(queries)
  return userCheck(queries)
}

const runner = { query: serveQuery, mutation: serveMutation, nested: runNested }

/** What the consumer `name` needs to run the queries whose layers are in `context`. */
export const queriesFor = (name: string, services: Services, context: Context.Context<Database>) =>
  Queries.make(services as ReadonlyMap<string, Service.Any>).pipe(
    Effect.setContext(Context.add(context, Runner, runner)),
    Effect.map((queries) =>
      trackForks(Context.make(Queries, queries), context).pipe(
        Context.add(Runner, runner),
        Context.add(Outermost, name)
      )
    )
  )

/** A handler from `RpcGroup.toLayer` would run outside any transaction. */
const checkHandler = ({ _tag, key }: Service.Any) =>
  Effect.map(Effect.context<never>(), ({ mapUnsafe }) => {
    if (mapUnsafe.get(key)?.handler?.[definitionKey] === undefined)
      throw new Error(
        `provide ${_tag}.toLayer(function* (payload) { ... }) to the layer of the node`
      )
  })
