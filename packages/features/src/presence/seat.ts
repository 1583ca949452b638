/** Serves one stream of a presence. It has an entry in its room while its guard admits it, and its caller answers. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import { forkRace } from "@distri/rpc/base/forkRace"
import { snapshotOf } from "@distri/functions/access/fresh"
import type * as Live from "@distri/functions/protocol/LiveService"
import { RoomFull } from "@distri/functions/Presence"
import {
  definitionOf,
  type Frame,
  type Payload,
  pingMs
} from "@distri/functions/protocol/PresenceService"
import { keyDigest } from "@distri/rpc/base/keyDigest"
import { PeerIdentity } from "@distri/rpc/request/Access"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import type { RpcError } from "@distri/rpc/request/RpcError"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import { WireError } from "@distri/rpc/wire/wireError"
import { redirect } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { coarseRepeat } from "@distri/rpc/base/sharedTimer"
import { Signal } from "@distri/rpc/base/Signal"
import { entriesMax, type Entry, type Rooms } from "./pure/Rooms.ts"

/** A full room then fits into one item of a stream. */
const entryMaxLength = 2000

export interface Host {
  readonly service: Service.Any
  /** A seat is the signal that wakes its stream. */
  readonly rooms: Rooms<Signal>
  /** The node's handler of live queries. */
  readonly live: (requests: Stream.Stream<Live.Request>) => Stream.Stream<Live.Frame>
}

export const serveSeat = Effect.fnUntraced(function* (host: Host, payload: Payload["Type"]) {
  const { rooms, service } = host
  const { attempt, room, states, tab } = payload
  const { entry, guard, show } = definitionOf(service)!
  const user = yield* Service.optionsOf(service).user! as unknown as Effect.Effect<{
    readonly id: string
  }>
  const id = keyDigest(Result.getOrThrow(snapshotOf(guard.payloadSchema, room)).key)
  const key = keyDigest(user.id, tab)
  // The schema would not do: a struct without fields keeps all (RM3).
  const shown = Struct.pick(user, show as ReadonlyArray<"id">)
  const joinedAtMs = yield* Clock.currentTimeMillis
  const [seat, isAdmitted] = [new Signal(), Latch.makeUnsafe(false)]
  let own: Entry | undefined
  let [ping, unanswered] = [true, 0]

  const put = (state: unknown) => {
    unanswered = 0
    const json = Result.getOrThrow(jsonText(entry).encode({ user: shown, state }))
    if (json.length > entryMaxLength) return tooLong(service._tag)
    if (json === own?.json) return Effect.void
    own = { key, attempt, serial: (own?.serial ?? 0) + 1, joinedAtMs, json }
    return Effect.succeed(rooms.put(id, seat, own))
  }
  const ask = () => {
    ping = true
    if (++unanswered <= 2) seat.open()
    return unanswered <= 2
  }
  let exit: Exit.Exit<unknown, unknown> | undefined
  // Apart from the frames, so that a caller cannot stay by not reading them (RM2).
  const stay = [
    followGuard(host, room, user, isAdmitted.open),
    Effect.andThen(isAdmitted.await, Stream.runForEach(states, put)),
    Effect.andThen(coarseRepeat(pingMs, ask), unansweredFailure)
  ]
  yield* forkRace<unknown, never>(stay, (first) => {
    exit = first
    rooms.remove(id, seat)
    seat.open()
  })

  let sent: ReadonlyMap<string, Entry> = new Map()
  const pull: Effect.Effect<[Frame], unknown> = Effect.flatMap(seat.await, () => {
    if (exit !== undefined) return Effect.andThen(exit, Cause.done())
    seat.close()
    const entries = own && rooms.entriesOf(id)
    if (entries === undefined) return pull
    if (!entries.has(key)) return new RoomFull({ max: entriesMax })
    if (entries.get(key)!.attempt > attempt) return Cause.done()
    const { changed, left } = difference(sent, entries, key)
    if (changed.length + left.length === 0 && !ping) return pull
    const frame = { changed, left, ping }
    sent = entries
    ping = false
    return Effect.succeed([frame])
  })
  return Stream.fromPull(Effect.succeed(pull))
})

const unansweredFailure = Effect.suspend(() => redirect("the caller does not answer"))

const difference = (sent: ReadonlyMap<string, Entry>, now: typeof sent, ownKey: string) => {
  const [changed, left]: [Array<Frame["changed"][number]>, Array<string>] = [[], []]
  for (const { json, key } of now.values())
    if (key !== ownKey && sent.get(key)?.json !== json) changed.push({ key, json })
  for (const key of sent.keys()) if (!now.has(key)) left.push(key)
  return { changed, left }
}

/** Fails at the first refusal, or when this node has fallen behind and might miss one. */
const followGuard = (host: Host, room: unknown, user: unknown, admit: Effect.Effect<unknown>) => {
  const { guard } = definitionOf(host.service)!
  const subscription = {
    id: 0,
    group: 0,
    query: guard._tag,
    payload: Result.getOrThrow(jsonText(guard.payloadSchema).encode(room)),
    user: Result.getOrThrow(jsonText(Service.optionsOf(guard).user!.schema).encode(user))
  }
  const request = Stream.make({ subscribe: [subscription], unsubscribe: [], sync: [] })
  return host.live(Stream.concat(request, Stream.never)).pipe(
    Stream.runForEach(({ updates }) => {
      const { json, kind } = updates[0]!.outcome
      if (kind === "success") return admit
      return refuse(Result.getOrThrow(jsonText(WireError).decode(json)) as RpcError)
    }),
    // The presence itself has checked the caller.
    Effect.provideService(PeerIdentity, { _tag: "Node", node: "" })
  )
}

const refuse = (error: RpcError) => Effect.fail(new WrappedRpcError(error))

const tooLong = (service: string) => {
  const issue = `a state, with the shown fields of its user, may have at most ${entryMaxLength} characters as JSON; keep the rest in the database`
  return refuse(new InvalidPayload({ service, issue }))
}
