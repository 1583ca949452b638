/**
 * Lets the compiler check the parts of an application against each other. An option with a slip gets a sentence in
 * its type, so that the error is at that option, and says the cure.
 */
import type { ClusterDistri } from "@distri/cluster"
import type { Client } from "@distri/core/Client"
import type { CloudNode } from "@distri/core/CloudNode"
import type { NodeRequests } from "@distri/features/node/NodeRequests"
import type { Database } from "@distri/database/node/Database"
import type { Load } from "@distri/rpc/base/Load"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import type { Transport } from "@distri/rpc/transport/Transport"
import type { Gateway } from "@distri/gateway"
import type { User } from "@distri/gateway/GatewayOptions"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import type { HttpClient } from "effect/http/HttpClient"
import type * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type { Options } from "./options.ts"

export type NodeServices = CloudNode | Database | NodeRequests
/** What every place that runs a node provides: a machine, the simulator and `TestCloud`. */
export type Platform = Transport | Load | SecureRandom

/** As `listed` and `exported` in `parts.ts` find them. */
type Listed<T, Part> = T extends Part
  ? T
  : T extends ReadonlyArray<infer Item>
    ? Listed<Item, Part>
    : T extends Function | { readonly requests: ReadonlyMap<string, unknown> }
      ? Exported<T, Part>
      : Exported<T[keyof T], Part>

type Exported<T, Part> = T extends Part
  ? T
  : T extends ReadonlyArray<infer Item> | { readonly requests: ReadonlyMap<string, infer Item> }
    ? Extract<Item, Part>
    : never

type ServicesIn<T> = Listed<T, Rpc.Any>
type Made<T> = Layer.Success<Listed<T, Layer.Any>>
type Needed<T> = Layer.Services<Listed<T, Layer.Any>>
type NamesIn<T> = ServicesIn<T> extends { readonly _tag: infer Name extends string } ? Name : never
type Handled<M> = M extends Rpc.Handler<infer Name> ? Name : never

type Runner<Workers, Work> = [Work] extends [false]
  ? never
  : [Listed<Workers, Layer.Any> | keyof Work] extends [never]
    ? never
    : ClusterDistri.Services

/** What the node provides besides `NodeServices`. */
export type Provided<Workers, Provide, Work> = Made<Provide> | Runner<Workers, Work>

/** Distri's keys go on with a cure after a comma, which is not the cure here. */
type NameOf<S> = S extends { readonly key: infer Key extends string }
  ? Key extends `${infer Name},${string}`
    ? Name
    : Key
  : S extends HttpClient
    ? "HttpClient"
    : "a service"

type Lacking<Option extends string, Needs> = Needs extends { readonly key: `User/${infer Name}` }
  ? `something in ${Option} reads the user ${Name}, and has none; give its service the option user: ${Name}, or use ${Name}.as`
  : `something in ${Option} needs ${NameOf<Needs>}; add its layer to provide`

/** What `toLayer`, `consume` or `rules` has returned in the place of a layer. It explains all other slips. */
type OrRefused<Parts, Mistakes extends string> = [
  Listed<Parts, { readonly refused: string }>
] extends [never]
  ? Mistakes
  : Listed<Parts, { readonly refused: string }> extends {
        readonly refused: infer Text extends string
      }
    ? Text
    : Mistakes

/** The built-in services whose names lack the prefix `distri/`. No release adds one. */
type ReservedName =
  | "AddDocument"
  | "AppendEntry"
  | "CountDocuments"
  | "CreateCollection"
  | "DeleteCollection"
  | "DeleteDocument"
  | "Execute"
  | "ExecuteAll"
  | "ExplainQuery"
  | "GetDocument"
  | "JoinLog"
  | "LeaveLog"
  | "LogBarrier"
  | "OpenSession"
  | "ReadCollection"
  | "ReadEntries"
  | "ReadSnapshot"
  | "Stats"
  | "UpdateDocument"
  | "Watch"

type Reserved<Served> =
  `${Extract<NamesIn<Served>, ReservedName>} is the name of a built-in service; rename yours`

type Unlisted<Served, Handlers> =
  string extends Handled<Made<Handlers>>
    ? never
    : `${Exclude<Handled<Made<Handlers>>, NamesIn<Served>>} has a handler, and is not listed; export it from the module in api, or add it to api or internal`

type Unhandled<Served, Handlers> =
  string extends NamesIn<Served>
    ? never
    : Exclude<NamesIn<Served>, Handled<Made<Handlers>>> extends infer Name extends string
      ? Name extends unknown
        ? `${Name} has no handler; add ${Name}.toLayer(...) to handlers`
        : never
      : never

/**
 * In an array that is no tuple, a layer that provides nothing, such as that of rules, absorbs the types of the others.
 * Then only the node can tell what is missing.
 */
type Absorbs<T, IsNested = false> = T extends Layer.Any | Function
  ? never
  : T extends ReadonlyArray<infer Item>
    ? | (number extends T["length"] ? ProvidesNothing<Item> : never)
      | (IsNested extends true ? never : Absorbs<Item>)
    : IsNested extends true
      ? never
      : Absorbs<T[keyof T], true>
type ProvidesNothing<L> = L extends Layer.Any
  ? [Layer.Success<L>] extends [never]
    ? true
    : never
  : never

type OfNode = NodeServices | ClusterDistri.Services | Client

type MistakesOfHandlers<Served, Handlers, Provide> =
  | (true extends Absorbs<Handlers>
      ? never
      : | Unhandled<Served, Handlers>
        | `the middleware ${NameOf<Exclude<MiddlewareOf<ServicesIn<Served>>, Made<Handlers | Provide>>>} has no layer; add it to handlers`)
  | ([Extract<Needed<Handlers>, OfNode>] extends [never]
      ? never
      : "something in handlers needs a running node; a job, consumer or workflow belongs in workers, and a handler that awaits one needs ClusterDistri.provide")
  | Lacking<"handlers", Exclude<Needed<Handlers>, OfNode | Made<Provide> | Platform>>

type MistakesOfWorkers<Workers, Provide, Work> =
  | ([Work] extends [false]
      ? [Extract<Needed<Workers>, ClusterDistri.Services | Client>] extends [never]
        ? never
        : "something in workers needs the runner; remove work: false"
      : never)
  | Lacking<"workers", Exclude<Needed<Workers>, OfNode | Made<Provide> | Platform>>

type OfGateway<RoutesR> = Layer.Services<
  ReturnType<typeof Gateway.layer<User, never, never, RoutesR>>
>

type MistakesOfRoutes<Routes, Provide> = Lacking<
  "routes",
  Exclude<OfGateway<Needed<Routes>>, OfGateway<never> | Made<Provide>>
>

type MistakesOfProvide<Provide> = [Exclude<Needed<Provide>, Platform>] extends [never]
  ? never
  : `a layer in provide needs ${NameOf<Exclude<Needed<Provide>, Platform>>}; give it that with Layer.provide`

/** No value has this type. Against a string, the compiler would report each item of a list, without the text. */
interface Mistake<Text> {
  readonly mistake: Text
}

/**
 * The compiler first tries a call without the generic calls in its arguments, such as `Layer.succeed(...)`. The
 * option with one is `unknown` then, and must pass.
 */
type Unless<Mistakes extends string, Inputs, T> = unknown extends Inputs | UnknownIfAny<Inputs>
  ? T
  : [Mistakes] extends [never]
    ? T
    : Mistake<`${Mistakes}.`>

/** A part is `any` after an error elsewhere, such as a broken import. A mistake would be a false lead then. */
type UnknownIfAny<T> = 0 extends 1 & T
  ? unknown
  : T extends ReadonlyArray<infer Item>
    ? UnknownIfAny<Item>
    : T extends Layer.Any | Function
      ? never
      : 0 extends 1 & T[keyof T]
        ? unknown
        : never

/** Tells an option that is absent from one that is not inferred yet. */
type Given<Name, Names, T> = Name extends Names ? T : []

/** `Names`: the options that are given. */
export type Checked<
  Api,
  Internal,
  Handlers,
  Workers,
  Provide,
  Work,
  Routes,
  U extends User,
  Names,
  I = Given<"internal", Names, Internal>,
  P = Given<"provide", Names, Provide>
> = Options<
  Unless<Reserved<Api | I> | Unlisted<Api | I, Handlers>, Api | I | Handlers, Api>,
  Internal,
  Unless<
    OrRefused<Handlers, MistakesOfHandlers<Api | I, Handlers, P>>,
    Api | I | Handlers | P,
    Handlers
  >,
  Unless<OrRefused<Workers, MistakesOfWorkers<Workers, P, Work>>, Workers | P, Workers>,
  Unless<MistakesOfProvide<Provide>, Provide, Provide>,
  Work & (ClusterDistri.Options | false),
  Unless<MistakesOfRoutes<Routes, P>, Routes | P, Routes>,
  U
>
