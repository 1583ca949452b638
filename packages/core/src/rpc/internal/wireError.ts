/**
 * `RpcError` as it is sent. Earlier releases close the connection at a tag that they do not know, so
 * `TooManyCalls` travels as a `NotAuthorized`, which they do not retry either. Its text is a wire format (RT6).
 * So is the suffix of `service` in which the `conflicts` of a `DeadlineExceeded` travel (FN67).
 */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { DeadlineExceeded, NotAuthorized, RpcError, TooManyCalls } from "../RpcError.ts"

const released = RpcError.members.filter((member) => member !== TooManyCalls)

const encode = (error: RpcError): RpcError => {
  if (error._tag === "DeadlineExceeded" && error.conflicts !== undefined)
    return withService(error, `${error.service} (after ${error.conflicts} conflicts)`)
  return error._tag === "TooManyCalls"
    ? new NotAuthorized({
        service: error.service,
        reason: `too many calls; try again in ${error.retryAfterMs} ms`
      })
    : error
}

const withService = ({ idempotencyKey, started }: DeadlineExceeded, service: string) =>
  new DeadlineExceeded({ service, started, ...(idempotencyKey && { idempotencyKey }) })

const decode = (error: RpcError): RpcError => {
  if (error._tag === "DeadlineExceeded") {
    const [, service, count] = /^(.*) \(after (\d+) conflicts\)$/.exec(error.service) ?? []
    return service
      ? Object.assign(withService(error, service), { conflicts: Number(count) })
      : error
  }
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
