/** What a caller says about a request beside its payload: the end user, and headers. Both ends check the limits. */
import * as Context from "effect/Context"
import { InvalidPayload } from "./InvalidPayload.ts"
import { currentHeadersKey } from "../base/effectInternals.ts"

export interface Claims {
  /** The end user as JSON, unchecked. Handlers get the checked one from their `User`. */
  readonly user?: string | undefined
  /** What the caller set with `RpcClient.withHeaders`. */
  readonly headers?: Readonly<Record<string, string>> | undefined
}

/** The key of `RpcClient.CurrentHeaders`. Importing that module would load all of Effect's RPC client. */
export const CurrentHeaders = Context.Service<Claims["headers"]>(currentHeadersKey)

/** In UTF-16 units. Together, the two limits keep a head below its 64 KiB. */
export const userMaxLength = 4096
/** Limits `headersLength`. */
export const headersMaxLength = 8192

/** The length of all names and values, and of their prefixes in a head. */
export const headersLength = (headers: Claims["headers"]): number => {
  let length = 0
  for (const name in headers) length += `${name}${headers[name]}`.length + 4
  return length
}

/** The error for a request to `service` whose claims exceed a limit. */
export const check = (service: string, { headers, user }: Claims): InvalidPayload | undefined => {
  if (user !== undefined && user.length > userMaxLength) {
    const issue = `its user may have at most ${userMaxLength} characters as JSON; keep the rest in the database`
    return new InvalidPayload({ service, issue })
  }
  if (headers === undefined || headersLength(headers) <= headersMaxLength) return undefined
  const issue = `the headers may have at most ${headersMaxLength} characters; put the rest into the payload`
  return new InvalidPayload({ service, issue })
}
