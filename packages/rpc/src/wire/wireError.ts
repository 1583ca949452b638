/**
 * `RpcError` as it is sent. Earlier releases close the connection at a tag that they do not know, so
 * `TooManyCalls` travels as a `NotAuthorized`, which they do not retry either. Its text is a wire format (RT6).
 */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { NotAuthorized, RpcError, TooManyCalls } from "../request/RpcError.ts"

const released = RpcError.members.filter((member) => member !== TooManyCalls)

const encode = (error: RpcError): RpcError =>
  error._tag === "TooManyCalls"
    ? new NotAuthorized({
        service: error.service,
        reason: `too many calls; try again in ${error.retryAfterMs} ms`
      })
    : error

const decode = (error: RpcError): RpcError => {
  if (error._tag !== "NotAuthorized") return error
  const retryAfterMs = Number(
    /^too many calls; try again in ([1-9]\d*) ms$/.exec(error.reason)?.[1]
  )
  return Number.isSafeInteger(retryAfterMs)
    ? new TooManyCalls({ service: error.service, retryAfterMs })
    : error
}

export const WireError = Schema.Union(released).pipe(
  Schema.decodeTo(Schema.toType(RpcError), SchemaTransformation.transform({ decode, encode }))
)
