/** What both ends of the stream of a presence share. The schemas and `pingMs` are wire formats. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import * as Service from "@distri/rpc/service/Service"

/** Either end gives up after two or three such periods of silence. */
export const pingMs = 5000

/** The caller draws `tab`, and counts `attempt`. An entry replaces those of the same user's earlier attempts. */
export const payloadOf = <Room extends Schema.Top, State extends Schema.Top>(
  room: Room,
  state: State
) =>
  Schema.Struct({
    room,
    tab: Schema.Number,
    attempt: Schema.Natural,
    states: Service.input(state)
  })
export type Payload<
  Room extends Schema.Top = Schema.Top,
  State extends Schema.Top = Schema.Top
> = ReturnType<typeof payloadOf<Room, State>>

/**
 * How the others have changed since the last frame. An entry is JSON text, so that one of another schema breaks no
 * stream (RM6). The caller answers `ping` with its state: a browser delays the timers of a hidden tab.
 */
export const Frame = Schema.Struct({
  changed: Schema.Array(Schema.Struct({ key: Schema.String, json: Schema.String })),
  left: Schema.Array(Schema.String),
  ping: Schema.Boolean
})
export type Frame = typeof Frame.Type

export interface Definition {
  /** A query of the room, which no node offers. */
  readonly guard: Service.Any
  readonly show: ReadonlyArray<string>
  /** Of `{ user, state }`. */
  readonly entry: Schema.Top
}
export const Definition = Context.Service<Definition>("@distri/core/functions/Presence")

/** Undefined unless `service` is a presence. */
export const definitionOf = (service: Pick<Service.Any, "annotations">): Definition | undefined =>
  service?.annotations && Context.getOrUndefined(service.annotations, Definition)

/** A node provides it, so that a page does not load that code. */
export type Serve = (
  name: string,
  payload: Payload["Type"]
) => Effect.Effect<Stream.Stream<Frame, any>, never, Scope.Scope>
export const Serve = Context.Service<Serve>("@distri/core/functions/Presence/Serve")
