/** The arguments of `Sim.check`. */
import * as Rpc from "effect/rpc/Rpc"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import type { Client } from "@distri/core/Client"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import type { SignUps, TestUser } from "@distri/core/cloud/TestUsers"
import type { Database } from "@distri/database/node/Database"
import type { DbRead } from "@distri/functions/DbRead"
import type { Steps } from "@distri/functions/node/Inspection"
import { callback, issueFinder, type Rule } from "@distri/rpc/base/Options"
import type * as Service from "@distri/rpc/service/Service"
import type { Services } from "../program/Program.ts"
import { type Accepted, verbs } from "./exposures/Exposure.ts"
import { isRoute } from "./Routes.ts"
import type { Script } from "./script/Script.ts"

/** Makes one node of the application. */
export type App = (options: CloudNodeOptions) => Layer.Layer<never, unknown, Services>

/** The result of `App.make`, or only the function that makes its node. @category models */
export type Application = App | { readonly node: App }

export const nodeOf = (app: Application): App => (typeof app === "function" ? app : app.node)

const isApp = (value: unknown) => typeof nodeOf(Object(value)) === "function"

export interface SuccessfulCall<S extends Service.Any> {
  readonly user: { readonly id: string } | undefined
  readonly payload: Service.Payload<S>
  readonly result: Service.Success<S>
}

export interface RecentCall<S extends Service.Any> extends SuccessfulCall<S> {
  /** Reads the documents as they were when the call began. */
  readonly before: <A, E>(read: Effect.Effect<A, E, DbRead>) => Effect.Effect<A, E>
}

/**
 * A query that passes by returning nothing, `true`, or a document. It reads with `db`, as the system, and may call
 * queries with `Client`.
 *
 * @category models
 */
export type Invariant = (run: {
  /** The successful calls of a service so far. */
  readonly calls: <S extends Service.Any>(service: S) => ReadonlyArray<SuccessfulCall<S>>
  /** Those since the invariants last held, without the ones that ran beside another. */
  readonly recent: <S extends Service.Any>(service: S) => ReadonlyArray<RecentCall<S>>
  /** All who have signed up. */
  readonly users: ReadonlyArray<TestUser>
  /** Calls a query as `user`. None if it fails. */
  readonly ask: <S extends Service.Any>(
    user: TestUser,
    query: S,
    payload: Service.Payload<S>
  ) => Effect.Effect<Option.Option<Service.Success<S>>>
}) => boolean | void | Steps<Effect.Effect<unknown, unknown, DbRead | Client>, unknown>

/** It may call as one of `users`, with `Me.as`. */
export type SetupAsUsers = (
  users: ReadonlyArray<any>
) => Effect.Effect<unknown, unknown, Client | Database>

/** @category models */
export interface CheckOptions {
  /** A list of seeds, or how many to run from 1 on. Default 10. The environment variable `SEED` overrides it. */
  readonly seeds?: number | ReadonlyArray<number> | undefined
  /** By name. Each must hold after every step, at the latest when consumers and workflows have caught up. */
  readonly invariants?: Readonly<Record<string, Invariant>> | undefined
  /** The exposures that are meant: `{ Storefront: { shows: ["staff.name"] } }`. Any other fails the check. */
  readonly exposures?: Accepted | undefined
  /** Runs before the first call, to store what no service creates. A function runs once five users have signed up. */
  readonly setup?: Effect.Effect<unknown, unknown, Client | Database> | SetupAsUsers | undefined
  /** The users that call. Default: drawn from their schema, with the ids of stored accounts or new ones. */
  readonly users?:
    | ReadonlyArray<{ readonly id: string; readonly [field: string]: unknown }>
    | undefined
  /** Makes an account with a session, and returns its user. Default: that of the node's library of accounts. */
  readonly signUp?: SignUps<Client | Database>["signUp"] | undefined
  /** Ends the session of a user of `signUp`. From then on, none of their calls may succeed. */
  readonly signOut?: SignUps<Client | Database>["signOut"] | undefined
  /** From 0 to 1. The check fails if a smaller share of the services that it calls has ever succeeded. Default 0. */
  readonly coverageMin?: number | undefined
  /** The services that are not called, and the routes, as in `"POST /hooks/:id"`. */
  readonly except?: ReadonlyArray<Service.Any | string> | undefined
  /** The names of the workflows and services that may wait for ever, as for a person's approval. */
  readonly mayWait?: ReadonlyArray<string> | undefined
  /** Answers the program's calls of `fetch`, as in `Sim.run`. */
  readonly fetch?: ((request: Request) => Response | Promise<Response>) | undefined
  /** The path of a backup, from which each seed rehearses a deploy; see `docs/operating/deploying.md`. */
  readonly from?: string | undefined
  /** The release that runs now. Each seed starts it, deploys the application, and rolls back. */
  readonly previous?: Application | undefined
  /** False for a deploy that will never be rolled back. Default true. */
  readonly rollback?: boolean | undefined
  /** Runs these steps instead of drawn ones. A failure prints them. */
  readonly replay?: Script | undefined
}

const isSeed = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0

const listOf =
  (fits: (item: unknown) => boolean, valid: string): Rule =>
  (value) =>
    (Array.isArray(value) && value.every(fits)) || valid

const isRecord = (value: unknown): value is object =>
  Object(value) === value && !Array.isArray(value)

const isAcceptance = (value: unknown) =>
  isRecord(value) &&
  Object.entries(value).every(
    ([verb, targets]) =>
      verbs.includes(verb as never) &&
      Array.isArray(targets) &&
      targets.every((each) => typeof each === "string")
  )

const findInOptions = issueFinder<CheckOptions>(
  "Sim.check",
  {
    seeds: (value) =>
      (Array.isArray(value)
        ? value.length > 0 && value.every(isSeed)
        : isSeed(value) && value !== 0) || "a number above 0, or a list of seeds",
    invariants: (value) =>
      (typeof value === "object" &&
        Object.values(value!).every((each) => callback(each) === true)) ||
      `an object of generator functions: { "no stock is negative": function* () { ... } }`,
    setup: (value) =>
      Effect.isEffect(value) ||
      typeof value === "function" ||
      "an Effect, which may use Client, or a function from the users to one",
    exposures: (value) =>
      (isRecord(value) && Object.values(value).every(isAcceptance)) ||
      `by service, lists under ${verbs.join(", ")}: { Storefront: { shows: ["staff.name"] } }`,
    users: listOf((user) => typeof Object(user).id === "string", `a list such as [{ id: "ada" }]`),
    signUp: callback,
    signOut: callback,
    coverageMin: (value) =>
      (typeof value === "number" && value >= 0 && value <= 1) ||
      "a fraction from 0 to 1, such as 0.9",
    except: listOf(
      (each) => Rpc.isRpc(each) || isRoute(each),
      "a list of services, not of their names"
    ),
    mayWait: listOf((name) => typeof name === "string", "a list of workflow and service names"),
    fetch: callback,
    from: (value) => typeof value === "string" || "the path of a backup",
    previous: (value) => isApp(value) || "an App, or a function that makes a node",
    rollback: (value) => typeof value === "boolean" || "true or false",
    replay: (value) => {
      const { nodes, seed, steps } = Object(value)
      const isScript = isSeed(seed) && [1, 3].includes(nodes) && Array.isArray(steps)
      return isScript || "{ seed, nodes, steps }, as printed by a failed check"
    }
  },
  { synonyms: { invariant: "invariants", skip: "except", seed: "seeds" } }
)

export const findIssue = (app: Application, options: CheckOptions): string | undefined =>
  isApp(app)
    ? findInOptions(options)
    : "Sim.check takes an App, or the function that makes a node: (options) => CloudNode.layer(Services, options)"
