/**
 * Who is in a room now, and in what state. It lives in memory, and never touches the log.
 *
 * ```ts
 * class Viewers extends Presence.make("Viewers", { user: Me, show: ["name"], room: TicketId, state: Typing }) {}
 *
 * const viewers = Viewers.toLayer((ticketId) => db(Tickets).get(ticketId))
 * ```
 *
 * A presence is a service with a stream in each direction: the caller's states, and the changes of the others.
 * `core/client/joinRoom.ts` calls it, and `features/presence` serves it.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import { issueFinder } from "@distri/rpc/base/Options"
import type { Callers } from "@distri/rpc/request/Access"
import { deny } from "@distri/rpc/request/denial"
import type { Limits } from "@distri/rpc/service/Limit"
import * as Service from "@distri/rpc/service/Service"
import * as User from "@distri/rpc/service/User"
import { type Steps, toHandler, type Admitting } from "./definition.ts"
import { Definition, Frame, type Payload, payloadOf, Serve } from "./protocol/PresenceService.ts"
import * as Query from "./Query.ts"

/** The room has `max` entries that came earlier. @category errors */
export class RoomFull extends Schema.TaggedError<RoomFull>()("RoomFull", { max: Schema.Int }) {
  override get message() {
    return `this room is full, with ${this.max} entries; wait until one leaves, or use smaller rooms`
  }
}

/** One page or program in a room. Its `key` lasts across reconnects. @category models */
export interface Entry<Shown, State> {
  readonly key: string
  readonly user: Shown
  readonly state: State
}

/** @category models */
export interface Presence<
  Tag extends string,
  Room extends Schema.Top,
  State extends Schema.Top,
  U,
  Shown
> extends Rpc.Rpc<
  Tag,
  Payload<Room, State>,
  Service.Streaming<Tag, never, typeof Frame, typeof RoomFull>["successSchema"]
> {
  readonly "~presence": { readonly room: Room["Type"]; readonly entry: Entry<Shown, State["Type"]> }
  /**
   * `guard` decides whether the user may be in this room. It reads with `db`, and is live. If it fails, or returns a
   * no such as `false` or `Option.none`, the entry ends with `NotAuthorized`.
   */
  readonly toLayer: <Y extends Effect.Effect<any, any, any> = never, A = unknown>(
    guard: ((room: Room["Type"]) => Steps<Y, A>) & NoInfer<Admitting<A>>
  ) => Query.LayerOf<Tag, Y, U>
}

/** @category models */
export type Any = Service.Any & {
  readonly "~presence": { readonly room: unknown; readonly entry: Entry<unknown, unknown> }
}
/** @category models */
export type RoomOf<P extends Any> = P["~presence"]["room"]
/** @category models */
export type EntryOf<P extends Any> = P["~presence"]["entry"]

/**
 * Makes a presence. Put it into the group of the nodes and the gateway, like any service.
 *
 * - `show`: the fields of the user that the others see. No other field leaves the node.
 * - `room`, `state`: the schemas of a room's name, and of what each entry says about itself.
 * - `callers`, `limit`: as in `Service.make`. A limit counts each join.
 *
 * @category constructors
 */
export const make = <
  const Tag extends string,
  Room extends Schema.Top,
  State extends Schema.Top,
  U extends User.Any,
  const Field extends keyof U["Service"] = never
>(
  tag: Tag,
  options: {
    readonly user: U
    readonly show: ReadonlyArray<Field>
    readonly room: Room
    readonly state: State
    readonly callers?: Callers
    readonly limit?: Limits<{ readonly room: Room["Type"] }>
  }
): Presence<Tag, Room, State, U, Pick<U["Service"], Field>> => {
  const issue = findInOptions(options) ?? issueOf(Object(options))
  if (issue !== undefined) throw new TypeError(`${tag}: ${issue}`)
  const { room, state, user } = options
  const show = options.show as ReadonlyArray<string>
  const shown = Schema.Struct(Struct.pick(fieldsOf(user), show))
  const Guard = Query.make(`${tag}/guard`, { user, payload: room, callers: "nodes" })
  const plain = Service.make(tag, {
    ...(Struct.pick(options, ["user", "callers", "limit"]) as {}),
    payload: payloadOf(room, state),
    success: Frame,
    error: RoomFull,
    stream: true,
    repeat: "read",
    // A state is only shown, so an older node may drop a part of it.
    unknownFields: "ignore",
    concurrency: 20_000
  })
  const toLayer = (guard: (room: unknown) => unknown) =>
    Layer.merge(
      Guard.toLayer(toGuard(tag, guard), () => Effect.void) as Layer.Layer<never>,
      plain.toLayer((payload) => Stream.unwrap(Serve.use((serve) => serve(tag, payload as never))))
    )
  const entry = Schema.Struct({ user: shown, state })
  const service = plain.annotate(Definition, { guard: Guard as Service.Any, show, entry })
  return Service.withMethods(service as never, () => ({ toLayer })) as never
}

/** The query judges what the guard returns. */
const toGuard = (tag: string, body: (room: unknown) => unknown) => {
  if (typeof body !== "function")
    throw new TypeError(
      `toLayer of ${tag} takes a guard; to admit every user: () => Effect.succeed(true)`
    )
  const guard = toHandler(body, `the guard of ${tag}`)
  const refusal = deny("its user may not be in this room")
  return (room: unknown) => Effect.catchEager(guard(room), () => refusal)
}

const findInOptions = issueFinder<{}>(
  "Presence.make",
  { user: true, show: true, room: true, state: true, callers: true, limit: true },
  { synonyms: { guard: "pass it to toLayer", payload: "room" } }
)

const fieldsOf = ({ schema }: User.Any): Record<string, Schema.Top> => Object(schema).fields ?? {}

const issueOf = ({ room, show, state, user }: Record<string, unknown>) => {
  if (!User.isUser(user)) return "a presence needs a user, who is not optional: { user: Me }"
  if (![room, state].every(Schema.isSchema)) return "room and state must be schemas"
  const fields = Object.keys(fieldsOf(user)).filter((field) => field !== "sessionId")
  return Array.isArray(show) && show.every((field) => fields.includes(field))
    ? undefined
    : `show lists the fields of the user that the others see, out of ${JSON.stringify(fields)}`
}
