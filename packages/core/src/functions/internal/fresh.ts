/** Gives each run of a handler a payload and a user of its own, which it may change (FN20). */
import * as Context from "effect/Context"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import { copy } from "@distri/store/value/Copy"
import { jsonText } from "../../rpc/codec/jsonText.ts"
import * as Service from "../../rpc/Service.ts"

/** Each call of the result returns what `value` is now. Only its schema can copy an instance of a class. */
export const fresh = (schema: Schema.Top, value: unknown): (() => unknown) => {
  if (typeof value !== "object" || value === null) return () => value
  let next: unknown = copy(value)
  const json = next === value ? jsonText(schema).encode(value) : undefined
  return () => {
    const first = next
    next = undefined
    if (first !== undefined) return first
    if (json === undefined) return copy(value)
    return Result.getOrElse(Result.flatMap(json, jsonText(schema).decodeStored), () => value)
  }
}

/** The result adds the user of `caller` to a context, if the service has one. */
export const freshUser = (service: Service.Any, caller: Context.Context<never>) => {
  const { user } = Service.optionsOf(service)
  if (user === undefined) return withoutUser
  const value = fresh(user.schema, Context.getUnsafe(caller, user))
  return (context: Context.Context<never>): Context.Context<never> =>
    Context.add(context, user, value())
}

const withoutUser = (context: Context.Context<never>) => context
