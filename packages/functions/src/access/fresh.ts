/** Gives each run of a handler a payload and a user of its own, which it may change (FN20). */
import * as Context from "effect/Context"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { copy } from "@distri/store/value/Copy"
import { type JsonText, jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Service from "@distri/rpc/service/Service"
import { UserActor } from "./actors.ts"
import type { Policies } from "./policies.ts"

/** A decoded value as text. Equal keys mean equal values. */
export interface Snapshot {
  readonly key: string
  readonly restore: () => Result.Result<unknown, string>
}

const typeOf = memoize((schema: Schema.Top): Schema.Top => Schema.toType(schema))

/** Without the schema's transformations where it can be, because their encoding need not undo their decoding. */
export const snapshotOf = (schema: Schema.Top, value: unknown): Result.Result<Snapshot, string> => {
  const by = (side: string, { decodeStored, encode }: JsonText) =>
    Result.map(encode(value), (text) => ({ key: side + text, restore: () => decodeStored(text) }))
  return Result.orElse(by("T", jsonText(typeOf(schema))), () => by("E", jsonText(schema)))
}

/** Each call of the result returns what `value` is now. Only its schema can copy an instance of a class. */
export const fresh = (schema: Schema.Top, value: unknown): (() => unknown) => {
  if (typeof value !== "object" || value === null) return () => value
  let next: unknown = copy(value)
  const snapshot = next === value ? snapshotOf(schema, value) : undefined
  return () => {
    const first = next
    next = undefined
    if (first !== undefined) return first
    if (snapshot === undefined) return copy(value)
    return Result.getOrElse(
      Result.flatMap(snapshot, ({ restore }) => restore()),
      () => value
    )
  }
}

export interface FreshUser {
  readonly id?: string | undefined
  /** Undefined if no lookup or rule concerns this kind of user. */
  readonly actor?: UserActor | undefined
  readonly addTo: (context: Context.Context<never>) => Context.Context<never>
}

/** The user of `caller`, if the service has one. */
export const freshUser = (
  service: Service.Any,
  caller: Context.Context<never>,
  policies: Policies
): FreshUser => {
  const { user } = Service.optionsOf(service)
  if (user === undefined) return nobody
  const sent = Context.getUnsafe(caller, user) as { readonly id: string } | undefined
  const value = fresh(user.schema, sent)
  const policy = policies.get(user.key)
  return {
    id: sent?.id,
    actor: policy && new UserActor(policy, fresh(user.schema, sent)),
    addTo: (context) => Context.add(context, user, value())
  }
}

const nobody: FreshUser = { addTo: (context) => context }
