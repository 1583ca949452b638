/**
 * `RpcError` as it is sent. Earlier releases close the connection at a tag that they do not know, so
 * `TooManyCalls` travels as a `NotAuthorized`, which they do not retry either. Its text is a wire format (RL6).
 */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { NotAuthorized, RpcError, TooManyCalls } from "../RpcError.ts"

const released = RpcError.members.filter((member) => member !== TooManyCalls)

const encode = (error: RpcError): RpcError =>
  error._tag === "TooManyCalls"
    ? new NotAuthorized({
        service: error.service,
        reason: `too many calls; try again in ${Math.ceil(error.retryAfterMs)} ms`
      })
    : error

const decode = (error: RpcError): RpcError => {
  if (error._tag !== "NotAuthorized") return error
  const [, ms] = /^too many calls; try again in (\d{1,15}) ms$/.exec(error.reason) ?? []
  return ms ? new TooManyCalls({ service: error.service, retryAfterMs: Number(ms) }) : error
}

export const WireError = Schema.Union(released).pipe(
  Schema.decodeTo(Schema.toType(RpcError), SchemaTransformation.transform({ decode, encode }))
)
