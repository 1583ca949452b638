/** Calls services by type. */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Request } from "../../rpc/ClientConnection.ts"
import { isDone } from "../../rpc/codec/bodies.ts"
import * as ServiceCodec from "../../rpc/codec/ServiceCodec.ts"
import type * as Service from "../../rpc/Service.ts"
import type { CallOptions, Client } from "../Client.ts"
import { type DecodeReply, type RunCall, resolveUnknownOutcome } from "./call.ts"
import type { CallDetailed } from "./remoteDocuments.ts"
import * as Streaming from "./streaming.ts"

type Calls = Pick<Client["Service"], "call" | "stream" | "upload"> & { readonly ask: CallDetailed }
type Given = [service: Service.Any, payload: unknown, options?: CallOptions | undefined]

export const make = (runCall: RunCall): Calls => {
  const send = <A>(
    context: Context.Context<never>,
    [service, payload, options]: Given,
    decodeReply: DecodeReply<A, unknown>,
    opened?: Request["opened"]
  ) => {
    const typed = ServiceCodec.of(service)
    const { isLoad, repeat } = typed
    const carry = (form: ServiceCodec.Form) =>
      runCall(context, { form, typed, payload, isLoad, repeat, opened }, options, decodeReply)
    const form = typed.encode(payload)
    return isDone(form) ? carry(form.value) : Effect.flatMap(form, carry)
  }
  const streamed = (method: "stream" | "upload", [service, payload, options]: Given) =>
    Effect.map(
      Streaming.split(method, service, payload),
      ({ fields, input }): Streaming.Streamed => ({
        input,
        timeout: options?.timeout,
        open: (opened) =>
          Effect.withFiber(({ context }) =>
            send(context, [service, fields, options], (_, form) => Effect.succeed(form), opened)
          )
      })
    )
  const upload = (...given: Given) => Streaming.result(streamed("upload", given))
  return {
    call: (...given: Given) =>
      Effect.withFiber(({ context }) =>
        ServiceCodec.of(given[0]).flow === undefined
          ? send(context, given, resultOf)
          : upload(...given)
      ),
    ask: (...given: Given) =>
      Effect.withFiber(({ context }) => send(context, given, withUnknownOutcome)),
    stream: (...given: Given) => Streaming.items(streamed("stream", given)),
    upload
  } as Calls
}

const resultOf: DecodeReply<unknown, unknown> = (reply, { codecs, target }, unknownOutcome) => {
  const decoded = codecs.decode(reply)
  return unknownOutcome === undefined
    ? decoded
    : Effect.mapError(decoded, (error) =>
        resolveUnknownOutcome(target.service, unknownOutcome, error)
      )
}

const withUnknownOutcome: DecodeReply<unknown, unknown> = (reply, form, unknownOutcome) =>
  Effect.map(resultOf(reply, form, unknownOutcome), (value) => ({ value, unknownOutcome }))
