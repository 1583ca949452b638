/**
 * For whom a fiber uses the documents, and where it runs. `database/caller/Gate.ts` decides by both.
 *
 * A handler begins with its caller as the actor, and all other code with nobody. `Me.as` and `asSystem` replace the
 * actor, so the innermost counts (AC7).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { deniedFor } from "./denial.ts"
import { NotAuthorized } from "./RpcError.ts"

export interface System {
  readonly _tag: "System"
  /** Tells a user that was provided inside `asSystem` from the one around it. Absent in a lookup or a rule. */
  readonly around?: Context.Context<never>
}

/** A user as code has named it. The node has its lookups and rules. */
export interface Named {
  readonly _tag: "Named"
  /** The key of its `User`. */
  readonly kind: string
  readonly user: unknown
  /** Lookups check a login. The system and background work need none to act for a user. */
  readonly lookup: "due" | "passed" | "none"
  /** Whether a denial becomes an error where the user was named. It then does not end a mutation. */
  readonly mayBeRefused?: boolean
}

/** A user with its rules, or the filters that they have given: `functions/access/actors.ts`. */
export interface Resolved {
  readonly _tag: "Resolved"
}

export type Actor = System | Named | Resolved

export const system: System = { _tag: "System" }

/** Undefined is nobody. */
export const Acting = Context.Reference<Actor | undefined>("@distri/core/Acting", {
  defaultValue: () => undefined
})

export interface Place {
  /** Completes "... uses tickets", as "the queue mails" does. */
  readonly name: string
  /** No caller waits for it: a job, a run, a consumer, a hook. */
  readonly isBackground: boolean
  /** It handles events in order, so one that keeps failing holds up all later ones. */
  readonly isConsumer?: boolean
}

export const CurrentPlace = Context.Reference<Place | undefined>("@distri/core/Place", {
  defaultValue: () => undefined
})

/** Told when background work begins to act as a user, so that its node can say for whom it takes time (FA9). */
export const OnActAs = Context.Reference<((user: unknown) => void) | undefined>(
  "@distri/core/OnActAs",
  { defaultValue: () => undefined }
)

/** A layer may be built inside `Me.as` or `asSystem`. Its handlers must not take that actor for their own. */
export const withoutActor = <R>(context: Context.Context<R>): Context.Context<R> =>
  Context.get(context, Acting) === undefined ? context : Context.add(context, Acting, undefined)

/** The context in which the background work `name` begins. */
export const inBackground = <R>(context: Context.Context<R>, name: string): Context.Context<R> =>
  Context.add(withoutActor(context), CurrentPlace, { name, isBackground: true })

/** `Me.as`, and with `isTried` `Me.tryAs`. */
export const actAs =
  (definition: Context.Key<any, any>, user: unknown, isTried: boolean) =>
  <A, E, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.withFiber(({ context }) => {
      const [outer, place] = [Context.get(context, Acting), Context.get(context, CurrentPlace)]
      const isBackground = place?.isBackground === true
      if (isBackground) Context.get(context, OnActAs)?.(user)
      const actor: Named = {
        _tag: "Named",
        kind: definition.key,
        user,
        lookup: isBackground || needsNoLogin(outer) ? "none" : "due",
        mayBeRefused: isTried || isBackground
      }
      const acting = Effect.updateContext(effect, (given: Context.Context<R>) =>
        Context.add(Context.add(given, definition, user), Acting, actor)
      )
      return actor.mayBeRefused ? refusalAsError(acting, place?.name ?? "this code") : acting
    })

const needsNoLogin = (actor: Actor | undefined) =>
  actor?._tag === "System" || (actor?._tag === "Named" && actor.lookup === "none")

const refusalAsError = <A, E, R>(effect: Effect.Effect<A, E, R>, service: string) =>
  Effect.catchCause(effect, (cause): Effect.Effect<never, E | NotAuthorized> => {
    const reason = deniedFor(cause)
    return reason === undefined ? Effect.failCause(cause) : new NotAuthorized({ service, reason })
  })
