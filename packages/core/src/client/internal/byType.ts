/** Calls services by type. */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Request } from "../../rpc/ClientConnection.ts"
import { isDone } from "../../rpc/codec/bodies.ts"
import type * as Service from "../../rpc/Service.ts"
import type { CallOptions, Client } from "../Client.ts"
import type { Finish } from "./call.ts"
import type { CarryOut } from "./caller.ts"
import type { Ask } from "./remoteDocuments.ts"
import * as Doubt from "./doubt.ts"
import * as Streaming from "./streaming.ts"
import * as ServiceCodec from "../../rpc/codec/ServiceCodec.ts"

type Calls = Pick<Client["Service"], "call" | "stream" | "upload"> & { readonly ask: Ask }
type Given = [service: Service.Any, payload: unknown, options?: CallOptions | undefined]

export const make = (carryOut: CarryOut): Calls => {
  const send = <A>(
    context: Context.Context<never>,
    [service, payload, options]: Given,
    finish: Finish<A, unknown>,
    opened?: Request["opened"]
  ) => {
    const typed = ServiceCodec.of(service)
    const { isLoad, repeat } = typed
    const carry = (form: ServiceCodec.Form) =>
      carryOut(context, { form, typed, payload, isLoad, repeat, opened }, options, finish)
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
    ask: (...given: Given) => Effect.withFiber(({ context }) => send(context, given, withDoubt)),
    stream: (...given: Given) => Streaming.items(streamed("stream", given)),
    upload
  } as Calls
}

const resultOf: Finish<unknown, unknown> = (reply, { codecs, target }, doubt) => {
  const decoded = codecs.decode(reply)
  return doubt === undefined
    ? decoded
    : Effect.mapError(decoded, (error) => Doubt.outcomeOf(target.service, doubt, error))
}

const withDoubt: Finish<unknown, unknown> = (reply, form, doubt) =>
  Effect.map(resultOf(reply, form, doubt), (value) => ({ value, doubt }))
