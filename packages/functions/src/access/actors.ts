/**
 * An *actor* gives `db` the filters of the rules. That of a user computes them. The shared handler of a live query
 * has no user, and gets them in a *grant* from the run of its guard (AC6).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { equals } from "effect/Equal"
import * as Exit from "effect/Exit"
import * as Base64 from "@distri/store/value/Base64"
import { copy } from "@distri/store/value/Copy"
import type { Decoded } from "@distri/store/value/Json"
import * as Packed from "@distri/store/value/Packed"
import type { Fields } from "@distri/store/value/Value"
import { Acting, type Named, type Resolved } from "@distri/rpc/request/Actor"
import { deniedFor, deny } from "@distri/rpc/request/denial"
import { DbRead } from "../DbRead.ts"
import { denyMisfit, type Kind, type Policies, type UserPolicy } from "./policies.ts"
import { Restriction } from "./restriction.ts"

export interface Actor extends Resolved {
  /** Undefined if the collection has no rules for its kind of user. */
  restrictionOf(
    collection: string,
    kind: Kind,
    reader: DbRead["Service"]
  ): Effect.Effect<Restriction> | undefined
}

export class UserActor implements Actor {
  readonly _tag = "Resolved"
  readonly policy: UserPolicy
  /** Returns a copy. */
  readonly user: () => unknown

  constructor(policy: UserPolicy, user: () => unknown) {
    this.policy = policy
    this.user = user
  }

  restrictionOf(collection: string, kind: Kind, reader: DbRead["Service"]) {
    return this.policy.rules.get(collection)?.[kind](this.user(), reader)
  }

  is(other: unknown): boolean {
    return (
      other instanceof UserActor &&
      other.policy === this.policy &&
      equals(other.user(), this.user())
    )
  }

  /** Runs `effect` once the lookups have passed (AC1). */
  admit<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.policy.lookups.reduceRight(
      (next, lookup) =>
        withReader((reader) => {
          const user = this.user()
          return user === undefined ? next : Effect.andThen(lookup(user, reader), next)
        }),
      effect
    )
  }

  /** Runs a guard or a handler for this user. */
  run<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.provideService(this.admit(effect), Acting, this)
  }

  /** For each collection its filter, or why it is denied. Equal texts mean equal results of a handler. */
  grant(collections: Iterable<string>): Effect.Effect<string> {
    const entryOf = (collection: string) =>
      withReader((reader) => this.restrictionOf(collection, "read", reader)!).pipe(
        Effect.map(({ filter }) => [collection, filter]),
        Effect.catchCause((cause) => {
          const reason = deniedFor(cause)
          return reason === undefined
            ? Effect.failCause(cause)
            : Effect.succeed([collection, reason])
        })
      )
    return Effect.map(Effect.forEach([...collections], entryOf), (entries) =>
      Base64.encode(Packed.encode(entries))
    )
  }
}

export const kindOf = (actor: Named | Resolved) => (actor._tag === "Named" ? actor.kind : undefined)

/** Like `Actor.restrictionOf`, for any user. One that code has named passes its lookups here. */
export const restrictionFor = (
  actor: Named | Resolved,
  policies: Policies,
  ...[collection, kind, reader]: Parameters<Actor["restrictionOf"]>
): Effect.Effect<Restriction> | undefined => {
  if (actor._tag === "Resolved") return (actor as Actor).restrictionOf(collection, kind, reader)
  const policy = policies.get(actor.kind)
  const rule = policy?.rules.get(collection)?.[kind]
  if (rule === undefined) return undefined
  if (!policy!.fits(actor.user)) return denyMisfit()
  const lookups = actor.lookup === "due" && actor.user !== undefined ? policy!.lookups : []
  return Effect.andThen(
    Effect.forEach(lookups, (lookup) => lookup(copy(actor.user), reader)),
    () => rule(copy(actor.user), reader)
  )
}

const withReader = <A, E>(use: (reader: DbRead["Service"]) => Effect.Effect<A, E>) =>
  Effect.withFiber(({ context }) => use(Context.getUnsafe(context, DbRead)))

/** The result of a run that has needed a collection outside its grant. */
export const needsGrant = Symbol("needsGrant")

/** Adds to `needed` what the grant lacks, so that the guards of this query compute it from now on. */
export const withGrant = (
  grant: string,
  { rules }: UserPolicy,
  needed: Set<string>,
  handler: Effect.Effect<unknown, unknown>
) =>
  Effect.suspend(() => {
    const { value } = Packed.decode(Base64.decode(grant)!) as Decoded
    const granted = new Map<string, Fields | string>(value as never)
    let isComplete = true
    const actor: Actor = {
      _tag: "Resolved",
      restrictionOf: (collection) => {
        const found = granted.get(collection)
        if (typeof found === "string") return deny(found)
        if (found !== undefined) return Effect.succeed(new Restriction(found))
        if (!rules.has(collection)) return undefined
        needed.add(collection)
        isComplete = false
        return Effect.interrupt
      }
    }
    return Effect.flatMap(Effect.exit(Effect.provideService(handler, Acting, actor)), (exit) =>
      isComplete ? exit : Exit.succeed(needsGrant)
    )
  })
