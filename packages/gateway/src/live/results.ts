/** Prepares the results of live queries for pages: once for each result, however many pages get it. */
import { ServiceError } from "@distri/rpc/calls/CallError"
import * as LiveGroups from "@distri/core/client/live/LiveGroups"
import { type Outcome, refusal } from "@distri/functions/protocol/LiveService"
import { compiledJson } from "@distri/rpc/codec/json/compiledJson"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { NotReady, RpcError, ServiceNotFound } from "@distri/rpc/request/RpcError"
import type * as Service from "@distri/rpc/service/Service"
import * as Result from "effect/Result"
import { isCallError } from "../callErrors.ts"

/**
 * Returns a function that passes an answer through the gateway's schemas, as the result of a call is passed.
 * So a page gets no field that only the node's schema has.
 */
export const makeConform = (query: Service.Any) => {
  const outcomes = new WeakMap<LiveGroups.Answer, Outcome>()
  return (answer: LiveGroups.Answer): Outcome =>
    outcomes.get(answer) ?? outcomes.set(answer, conform(query, answer)).get(answer)!
}

/** No outcome has `ended`, because the gateway repeats a refused subscription itself. */
const conform = (query: Service.Any, answer: LiveGroups.Answer): Outcome => {
  const { error, success } = Parts.of(query)
  const decoded = LiveGroups.decode(query, answer)
  if (answer.kind === "failure" && Result.merge(decoded) instanceof ServiceError)
    return { ...answer, ended: false }
  if (Result.isFailure(decoded) && isCallError(decoded.failure))
    return refusal(toRpcError(decoded.failure))
  const [kind, schema] = Result.isSuccess(decoded)
    ? (["success", success] as const)
    : (["failure", error] as const)
  // A schema's own transformation may throw, and this runs in the stream of many pages.
  const encode = () => compiledJson(schema).encode(Result.merge(decoded))
  const text = Result.flatMap(Result.try({ try: encode, catch: String }), (result) => result)
  if (Result.isFailure(text))
    return refusal(notReady(`it cannot encode a result of ${query._tag}: ${text.failure}`))
  // The schemas are nearly always equal, and then the gateway keeps the text only once.
  const isUnchanged = answer.kind === kind && answer.json === text.success
  return { kind, json: isUnchanged ? answer.json : text.success, ended: false }
}

const notReady = (state: string) => new NotReady({ node: "the gateway", state })

const toRpcError = (error: { readonly message: string }): RpcError => {
  // Omits the list of the cloud's services, which may include some that the gateway does not expose.
  if (error instanceof ServiceNotFound)
    return new ServiceNotFound({ service: error.service, offered: [] })
  const isRpcError = RpcError.members.some((Class) => error instanceof Class)
  return isRpcError ? (error as RpcError) : notReady(error.message)
}
