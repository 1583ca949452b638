/** Decides which claims a new token gets (GW51). */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Jwt from "effect/jose/Jwt"
import * as Record from "effect/Record"
import type * as Schema from "effect/Schema"

/** As seconds this is the year 5138, and as milliseconds 1973. */
const secondsMax = 1e11

/** The fields of `user` win over `defaults`. */
export const claimsOf = Effect.fnUntraced(function* (
  user: Schema.JsonObject,
  defaults: Schema.JsonObject
) {
  const { id, ...given } = yield* withoutInherited(user)
  if (typeof id !== "string" || id === "" || (given["sub"] ?? id) !== id)
    throw new TypeError("sign needs an id that is a non-empty string, and no other sub")
  const claims: Schema.JsonObject = { ...defaults, ...given, sub: id }
  for (const name of ["exp", "nbf", "iat"]) {
    const time = claims[name]
    if (name in given && !(typeof time === "number" && time < secondsMax))
      throw new TypeError(
        `the claim ${name} of sign is a time in seconds since 1970; for a duration, use the option expiresIn`
      )
  }
  if (Number(claims["exp"]) < Number(defaults["iat"]) / 2)
    yield* Effect.logWarning(
      `a token with exp: ${claims["exp"]} expired decades ago, since that counts from 1970; for a duration, use the option expiresIn`
    )
  return claims
})

/** `user` may have the claims of a login, which must not lend the token their lifetime or audience (GW52). */
export const claimsForPurpose: typeof claimsOf = (user, own) =>
  Effect.map(claimsOf(user, own), (claims) => ({
    ...claims,
    ...own,
    exp: Math.min(Number(claims["exp"]), Number(own["exp"]))
  }))

/** A login that is signed again is renewed: it keeps neither its token, nor the times and parties of that. */
const withoutInherited = Effect.fnUntraced(function* (user: Schema.JsonObject) {
  const { token } = user
  let inherited: Schema.JsonObject = {}
  if (typeof token === "string")
    inherited = yield* Effect.match(Jwt.decodeUnverified(token), {
      onSuccess: ({ claims }) => ({ ...claims, token }),
      onFailure: () => ({})
    })
  return Record.filter(
    user,
    (value, name) =>
      value !== undefined && !(renewed.includes(name) && Equal.equals(value, inherited[name]))
  )
})

const renewed = ["token", "sub", "iss", "aud", "exp", "nbf", "iat"]
