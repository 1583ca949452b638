/** Asks the program's option `token` for the current token. */
import * as Effect from "effect/Effect"
import * as Base64Url from "effect/encoding/Base64Url"
import * as Result from "effect/Result"

export type Source =
  | string
  | Effect.Effect<string | null | undefined, unknown>
  | (() => string | null | undefined | PromiseLike<string | null | undefined>)
  | undefined

/** A login library may have no token for a moment, as after a laptop wakes. */
const askAgainAfterMs = [100, 400, 1000]

/** The empty string stands for no token. */
export class Tokens {
  readonly canRenew: boolean
  /** The latest answer that was believed. */
  last = ""
  /** Those who wait for the next token. */
  #next: Array<{ token: string }> = []
  readonly #source: Source

  constructor(source: Source) {
    this.canRenew = typeof source === "function" || Effect.isEffect(source)
    this.#source = source
  }

  /** Believes a missing token. */
  readonly ask: Effect.Effect<string, unknown> = Effect.gen({ self: this }, function* () {
    const waiting = [...this.#next]
    const token = yield* toEffect(this.#source)
    if (!token) return ""
    if (typeof token !== "string") throw new TypeError("it has to return a string, or undefined")
    for (const next of waiting) next.token ||= token
    this.#next = this.#next.filter((next) => next.token === "")
    return (this.last = token)
  })

  /** Gets the first token that the source gives to a question from now on. */
  next(): { readonly token: string } {
    const next = { token: "" }
    this.#next.push(next)
    return next
  }

  /** Asks again before it believes that a token has gone (UI8). */
  readonly current: Effect.Effect<string, unknown> = Effect.gen({ self: this }, function* () {
    let token = yield* this.ask
    for (const ms of askAgainAfterMs)
      if (token === "" && this.last !== "") token = yield* Effect.delay(this.ask, ms)
    return (this.last = token)
  })
}

/** Whether two tokens name the same subject. Undefined unless both are JSON Web Tokens, or they are equal. */
export const haveSameSubject = (one: string, other: string | undefined): boolean | undefined => {
  if (one === other) return true
  const [first, second] = [subjectOf(one), subjectOf(other)]
  return first && second ? first === second : undefined
}

const subjectOf = (token = "") =>
  Base64Url.decodeString(token.split(".")[1] ?? "").pipe(
    Result.flatMap((claims) => Result.try(() => Object(JSON.parse(claims)))),
    Result.map(({ iss, sub }): string | undefined => sub && JSON.stringify([iss, sub])),
    Result.getOrUndefined
  )

const toEffect = (source: Source): Effect.Effect<unknown, unknown> => {
  if (Effect.isEffect(source)) return source
  return typeof source === "function"
    ? Effect.promise(() => Promise.resolve(source()))
    : Effect.succeed(source)
}
