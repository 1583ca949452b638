/**
 * How a lookup, rule or guard ends a call. A denial is a defect, so that no handler takes it for an error of its own, and
 * a mutation stores it like one. The caller gets `NotAuthorized`. Both texts are wire formats.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { shownToCaller } from "./RequestContext.ts"
import { NotAuthorized } from "./RpcError.ts"

const prefix = "NotAuthorized: "
/** The journal of a workflow keeps only the name and the message of a defect. */
const name = "DistriDenial"

/** How the `reason` begins if the call lacks a user. */
export const needsUser = "it needs a user"
/** How the `reason` ends after a lookup has failed. */
export const sessionEnded = "the session of its user has ended; log in again"

/** Why a call is `NotAuthorized`. The wire and the stored outcomes have only the text of its `reason`. */
export const kindOfDenial = (reason: string): "NoUser" | "SessionEnded" | "Refused" => {
  if (reason.endsWith(sessionEnded)) return "SessionEnded"
  return reason.startsWith(needsUser) ? "NoUser" : "Refused"
}

export const denialOf = (reason: string): Error =>
  Object.assign(new Error(reason), { name, [shownToCaller]: prefix + reason })

export const deny = (reason: string): Effect.Effect<never> => Effect.die(denialOf(reason))

/** Undefined unless `cause` is a denial. */
export const deniedFor = (cause: Cause.Cause<unknown>): string | undefined => {
  const defect = Object(Cause.squash(cause))
  if (defect.name === name) return defect.message
  const shown = String(defect[shownToCaller])
  return shown.startsWith(prefix) ? shown.slice(prefix.length) : undefined
}

export const toNotAuthorized = (service: string, cause: Cause.Cause<unknown>) => {
  const reason = deniedFor(cause)
  return reason === undefined ? undefined : new NotAuthorized({ service, reason })
}

export const hasSessionEnded = (exit: Exit.Exit<unknown, unknown>): boolean =>
  Exit.isFailure(exit) && kindOfDenial(deniedFor(exit.cause) ?? "") === "SessionEnded"
