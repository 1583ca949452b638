/**
 * Crosses between fibers and better-auth's promises.
 *
 * **Gotcha**: better-auth keeps its request and its transaction in `AsyncLocalStorage`, and a fiber runs in the
 * storage of whoever has woken it. So each crossing goes `outside` first, or a request could join another's.
 */
import { inBackground } from "@distri/rpc/request/Actor"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { AsyncLocalStorage } from "node:async_hooks"
import { AccountsUnavailable } from "./services.ts"

export const outside = AsyncLocalStorage.snapshot()

interface Call {
  readonly context: Context.Context<never>
  fault?: AccountsUnavailable
  failedRead?: unknown
  isFromProvider?: boolean
  sessionId?: string | undefined
  provenHash?: string | undefined
  isLoginByMail?: boolean
}

const calls = new AsyncLocalStorage<Call>()

/**
 * Calls better-auth. That reports a fault of the cloud as an error of its own, even as an invalid key. So after
 * one, only a result for which `isSure` holds counts.
 */
export const enter = <A>(body: () => Promise<A>, isSure: (result: A) => boolean) =>
  Effect.contextWith((context: Context.Context<never>) => {
    const call: Call = { context }
    const running = Effect.promise(() => outside(() => calls.run(call, body)))
    return Effect.flatMap(Effect.exit(running), (exit): Effect.Effect<A, AccountsUnavailable> =>
      call.fault && !(exit._tag === "Success" && isSure(exit.value))
        ? Effect.fail(call.fault)
        : exit
    )
  })

const faults = [
  "Unavailable",
  "Overloaded",
  "NotCommitted",
  "CollectionNotFound",
  "DatabaseFull",
  "RateLimiterError"
]

export const noteFault = (error: Error): void => {
  const call = calls.getStore()
  if (call && faults.some((tag) => Predicate.isTagged(error, tag)))
    call.fault = new AccountsUnavailable({ message: isFull(error) ? noRoom : error.message })
}

/** The error's own text is for the operator, whom the node's log has warned. */
const noRoom = "the database is full; try again once its operator has made room"

export const isFull = (error: unknown): boolean =>
  Predicate.isTagged(error, "DatabaseFull") ||
  (error instanceof Error && isFull(Object(error).reason ?? error.cause))

export const noteFailedRead = (error: unknown): void => {
  const call = calls.getStore()
  if (call) call.failedRead = error
}

/** The error of the last list or count that has failed in this call, once. */
export const takeFailedRead = (): unknown => {
  const error = calls.getStore()?.failedRead
  noteFailedRead(undefined)
  return error
}

export const noteProvider = (): void => {
  const call = calls.getStore()
  if (call) call.isFromProvider = true
}

/** Whether the user that this call writes is a profile from an identity provider. */
export const isFromProvider = (): boolean => calls.getStore()?.isFromProvider === true

export const noteSession = (id: string | undefined): void => {
  const call = calls.getStore()
  if (call) call.sessionId = id
}

/** The session from which this call sets a password, if it has one. */
export const ownSessionId = (): string | undefined => calls.getStore()?.sessionId

export const noteRoute = (path: string | undefined): void => {
  const call = calls.getStore()
  if (call) call.isLoginByMail = path === "/magic-link/verify" || path === "/sign-in/email-otp"
}

/** Whether this call logs a user in by a link or a code from an email alone. */
export const isLoginByMail = (): boolean => calls.getStore()?.isLoginByMail === true

export const noteProvenHash = (hash: string | undefined): void => {
  const call = calls.getStore()
  if (call) call.provenHash = hash
}

/** The stored hash against which this call has checked a password. */
export const provenHash = (): string | undefined => calls.getStore()?.provenHash

/** Runs `effect` with the services of the fiber that has called better-auth, but not as its actor. */
export const run = <A, E>(effect: Effect.Effect<A, E, any>): Promise<A> => {
  const call = calls.getStore()
  if (call === undefined)
    throw new Error(
      "BetterAuth.run and BetterAuth.send work only in a hook or callback of better-auth"
    )
  const context = inBackground(call.context, "a hook of better-auth")
  return outside(() => Effect.runPromiseWith(context)(effect as Effect.Effect<A, E>))
}
