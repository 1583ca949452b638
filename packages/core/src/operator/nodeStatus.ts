/** How the command line and the dashboard learn what the nodes offer, and read their status services. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type * as Service from "@distri/rpc/service/Service"
import type { Address } from "@distri/rpc/transport/Address"
import { offers, type UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { Client } from "../Client.ts"

/** The latest report of each node that the client knows. A node sends them all before its first reply. */
export const reportsOf = ({ nodes }: Pick<Client["Service"], "nodes">) =>
  Effect.map(Stream.runHead(nodes), (views) =>
    Array.from(Option.getOrThrow(views).values(), ({ info }) => info)
  )

/** Undefined if the node does not offer the service to this caller. A call would then count as a refusal. */
export const fetchStatus = <S extends Service.Any>(
  call: Client["Service"]["call"],
  info: Pick<UpdateInfo, "address" | "services">,
  service: S,
  timeout: Duration.Input = "1500 millis"
): Effect.Effect<Service.Success<S> | undefined, Service.Error<S> | CallError> =>
  offers(info, service)
    ? call(service, undefined as Service.Payload<S>, { node: info.address as Address, timeout })
    : Effect.undefined
