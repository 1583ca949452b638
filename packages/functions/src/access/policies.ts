/** Checks the lookups and rules that a node was given, and makes them ready to run. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Gate } from "@distri/database/caller/Gate"
import type { Any } from "@distri/database/collection/schema/Definition"
import * as Options from "@distri/rpc/base/Options"
import { Acting, system } from "@distri/rpc/request/Actor"
import { deny, sessionEnded } from "@distri/rpc/request/denial"
import * as Policy from "@distri/rpc/service/Policy"
import * as Service from "@distri/rpc/service/Service"
import * as User from "@distri/rpc/service/User"
import * as Verdict from "@distri/rpc/base/Verdict"
import { DbRead } from "../DbRead.ts"
import { toHandler } from "../definition.ts"
import { type Restriction, restrictionOf } from "./restriction.ts"

export type Kind = "read" | "write"

/** Runs a lookup or a rule for a user, or for none. */
type Evaluate<A> = (user: unknown, reader: DbRead["Service"]) => Effect.Effect<A>

/** All that holds for one kind of user. */
export interface UserPolicy {
  /** A user that code has made comes from no codec, and an object in the place of its id would be a filter. */
  readonly fits: (user: unknown) => boolean
  readonly lookups: Array<Evaluate<void>>
  /** By collection. */
  readonly rules: Map<string, Record<Kind, Evaluate<Restriction>> & { readonly definition: Any }>
}

/** By the key of the user. */
export type Policies = ReadonlyMap<string, UserPolicy>

/** Makes the context of a query from that of a Layer. */
type Confine = (context: Context.Context<never>, name: string) => Context.Context<never>

export const nameOf = ({ key }: User.Any): string => key.slice("User/".length)

/** Those of each node. */
export const byGate = new WeakMap<Gate, Policies>()

export const make = (node: Context.Context<never>, confine: Confine): Policies => {
  const policies = new Map<string, UserPolicy>()
  for (const provided of Policy.providedIn(node)) {
    const user = User.requiredOf(provided.user) ?? provided.user
    const name = provided.collection?.collection
    if (!User.isUser(user))
      throw new TypeError(`the rules of ${name} need a user: rules(Me, { read, write })`)
    const policy: UserPolicy = policies.get(user.key) ?? {
      fits: fitsOf(user),
      lookups: [],
      rules: new Map()
    }
    policies.set(user.key, policy)
    const prepare = preparer(provided, user, confine)
    if (name === undefined) policy.lookups.push(lookupOf(provided, user, prepare))
    else if (!policy.rules.has(name)) policy.rules.set(name, rulesOf(provided, user, prepare))
    else throw new TypeError(`${name} has two sets of rules for ${nameOf(user)}; join them by $or`)
  }
  return policies
}

const fitsOf = ({ schema }: User.Any) => {
  const is = Schema.is(schema)
  return (user: unknown) => user === undefined || is(user)
}

export const denyMisfit = () =>
  deny("the user that its code has named does not fit the schema of that kind")

export const requireLookups = (policies: Policies, services: Iterable<Service.Any>): void => {
  for (const service of services) {
    const { user } = Service.optionsOf(service)
    if (user !== undefined && Policy.isDeclared(user) && !policies.get(user.key)?.lookups.length)
      throw new Error(
        `the user of ${service._tag} has a lookup, which this node lacks: provide ${nameOf(user)}.toLayer(...) to the layer of the node (in an App: handlers), or with better-auth its auth.layer`
      )
  }
}

type Prepare = ReturnType<typeof preparer>

/** The result runs `body` as a query of the system. If that fails, the call is denied for `reason`. */
const preparer =
  (provided: Policy.Provided, definition: User.Any, confine: Confine) =>
  (body: unknown, who: string, reason: string): Evaluate<unknown> => {
    if (typeof body !== "function")
      throw new TypeError(`${who} is a generator function, which gets the user`)
    const handler = toHandler(body as never, who)
    const context = Context.add(confine(provided.context, who), Acting, system)
    const toArgument = provided.user === definition ? identity : Option.fromUndefinedOr
    const refuse = () => deny(reason)
    return (user, reader) =>
      Effect.setContext(
        Effect.catchEager(handler(toArgument(user)), refuse),
        Context.add(Context.add(context, definition, user), DbRead, reader)
      )
  }

const lookupOf = (
  { body }: Policy.Provided,
  definition: User.Any,
  prepare: Prepare
): Evaluate<void> => {
  const who = `the lookup of ${nameOf(definition)}`
  const reason = `${who} refuses this user, or ${sessionEnded}`
  const run = prepare(body, who, reason)
  const judge = (value: unknown) => {
    const slip = Verdict.slipOf(value)
    if (slip !== undefined) return Effect.die(Verdict.errorOf(who, slip))
    return Verdict.isYes(value) ? Effect.void : deny(reason)
  }
  return (user, reader) => Effect.flatMap(run(user, reader), judge)
}

const ofWrite = "write is for every kind of write"
const checkRules = Options.checker<Record<Kind, unknown>>(
  "rules",
  { read: true, write: true },
  { synonyms: { create: ofWrite, insert: ofWrite, update: ofWrite, delete: ofWrite } }
)

const rulesOf = (provided: Policy.Provided, definition: User.Any, prepare: Prepare) => {
  const collection = provided.collection as Any
  const name = collection.collection
  checkRules(provided.body as never)
  const { read, write = () => Effect.succeed(false) } = Object(provided.body)
  const ruleOf = (kind: Kind, body: unknown): Evaluate<Restriction> => {
    const who = `the rule ${kind} of ${name}`
    const run = prepare(body, who, `its user may not ${kind} ${name}`)
    const toRestriction = restrictionOf(collection, who)
    return (user, reader) =>
      user === undefined && provided.user === definition
        ? deny(`${name} is only for a user, and the call has none; log in`)
        : Effect.map(run(user, reader), toRestriction)
  }
  return { definition: collection, read: ruleOf("read", read), write: ruleOf("write", write) }
}
