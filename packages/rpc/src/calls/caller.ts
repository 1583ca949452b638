/** Takes the user and the headers of a call from the context of the calling fiber. */
import * as Context from "effect/Context"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Claims from "../request/Claims.ts"
import type { InvalidPayload } from "../request/InvalidPayload.ts"
import { NotAuthorized } from "../request/RpcError.ts"
import { hasMarks } from "../codec/json/jsonMarks.ts"
import { jsonText } from "../codec/json/jsonText.ts"
import type * as User from "../service/User.ts"

export type Caller = Claims.Claims

/** Undefined if the call has neither a user nor headers. An `Error` if it cannot be sent. */
type Outcome = Caller | InvalidPayload | NotAuthorized | undefined

/** For a typed call. A user is sent only to a service that declares it. */
export const callerOf = (
  context: Context.Context<never>,
  service: string,
  definition: User.Any | undefined
): Outcome => {
  const user: unknown = definition && Context.getOrUndefined(context, definition)
  return encode(context, service, user, definition?.schema)
}

/** For a call by name, which has no definition that would say which user of the context to send. */
export const callerByName = (
  context: Context.Context<never>,
  service: string,
  user: Schema.Json | undefined
): Outcome => encode(context, service, user, hasMarks(user) ? Schema.Any : Schema.Json)

const encode = (
  context: Context.Context<never>,
  service: string,
  user: unknown,
  schema: Schema.Top | undefined
): Outcome => {
  const headers = Context.getOrUndefined(context, Claims.CurrentHeaders)
  if (headers === undefined && user === undefined) return undefined
  const text = user === undefined ? Result.succeed(undefined) : jsonText(schema!).encode(user)
  if (Result.isFailure(text)) {
    const reason = `its user does not fit the schema: ${text.failure}`
    return new NotAuthorized({ service, reason })
  }
  const caller = { user: text.success, headers }
  return Claims.check(service, caller) ?? caller
}
