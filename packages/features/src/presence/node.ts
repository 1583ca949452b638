/** Adds to a node what its presences need: their guards as live queries, and their rooms with network and time. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Functions from "@distri/functions/node/serve"
import { LiveService } from "@distri/functions/protocol/LiveService"
import { definitionOf, Serve } from "@distri/functions/protocol/PresenceService"
import { Halt } from "@distri/rpc/base/Halt"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type * as Service from "@distri/rpc/service/Service"
import type { Signal } from "@distri/rpc/base/Signal"
import { NodeRequests } from "../node/NodeRequests.ts"
import { Rooms } from "./pure/Rooms.ts"
import { readyNodes } from "../node/runningNodes.ts"
import { type Host, serveSeat } from "./seat.ts"

/** The pauses in which changes gather: for another node, and for the callers. */
const [sendMs, showMs] = [15, 20]
const tickMs = 200
/** With one more full room, and three bytes for a character, a request stays below 2 MiB. */
const bodyMaxLength = 200_000

/** `Functions.layer`, with the presences among `services`. */
export const withFunctions = (services: Functions.Services, self: string) => {
  const presences = Array.from(services.values() as Iterable<Service.Any>).filter(definitionOf)
  if (presences.length === 0) return Functions.layer(services, self)
  const all = new Map(services)
  for (const { guard } of presences.map((each) => definitionOf(each)!)) all.set(guard._tag, guard)
  const makeServe = Effect.gen(function* () {
    const { handler: live } = (yield* Effect.context<never>()).mapUnsafe.get(LiveService.key)
    const hosts = new Map<string, Host>()
    for (const service of presences)
      hosts.set(service._tag, { service, live, rooms: yield* makeRooms(service._tag, self) })
    return Serve.of((name, payload) => serveSeat(hosts.get(name)!, payload))
  })
  return Layer.effect(Serve, makeServe).pipe(
    Layer.provideMerge(Functions.layer(all, self)),
    Layer.provide(Layer.effectDiscard(Effect.forEach(presences, checkGuard)))
  )
}

const checkGuard = (service: Service.Any) =>
  Effect.map(Effect.context<never>(), ({ mapUnsafe }) => {
    if (!mapUnsafe.has(definitionOf(service)!.guard.key))
      throw new Error(
        `provide the guard ${service._tag}.toLayer((room) => ...) to the layer of the node`
      )
  })

const makeRooms = Effect.fnUntraced(function* (name: string, self: string) {
  const requests = yield* NodeRequests
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  const topic = `rooms/${name}`

  const send = yield* batched(sendMs, (due: Set<string>, node) => {
    const body = [self]
    let length = 0
    for (const room of due) {
      due.delete(room)
      body.push(JSON.stringify(rooms.messageFor(node, room)))
      if ((length += body.at(-1)!.length) > bodyMaxLength) break
    }
    // A large cloud closes the connections between its replicas every second.
    const sending = Effect.retry(requests.call(node, topic, body), { times: 1 })
    return Effect.ignore(Effect.timeout(sending, "2 seconds"))
  })
  const show = yield* batched(showMs, (due: Set<Signal>) =>
    Effect.sync(() => due.forEach((seat) => (due.delete(seat), seat.open())))
  )
  const rooms: Host["rooms"] = new Rooms(self, { send, show: (seat) => show(self, seat) })

  yield* requests.serve(topic, ([node, ...messages]) =>
    Effect.sync(() => {
      for (const message of messages) rooms.receive(node!, JSON.parse(message), nowMs())
      return []
    })
  )
  const followNodes = Stream.runForEach(SubscriptionRef.changes((yield* NodeTable).nodes), (all) =>
    Effect.sync(() => rooms.setNodes(readyNodes(all, name)))
  )
  const tick = Effect.suspend(() => {
    rooms.tick(nowMs())
    return Effect.sleep(rooms.size > 0 ? tickMs : "1 second")
  })
  const { guard } = yield* Halt
  yield* Effect.forkScoped(guard(Effect.raceFirst(followNodes, Effect.forever(tick))))
  return rooms
})

/** Returns the function that adds an item for a node. While a node has items, a fiber lets `take` remove some. */
const batched = Effect.fnUntraced(function* <A>(
  pauseMs: number,
  take: (due: Set<A>, node: string) => Effect.Effect<void>
) {
  const fork = yield* FiberSet.makeRuntime()
  const { guard } = yield* Halt
  const byNode = new Map<string, Set<A>>()
  const drain = Effect.fnUntraced(function* (node: string, due: Set<A>) {
    byNode.set(node, due)
    yield* Effect.yieldNow
    while (due.size > 0) yield* Effect.andThen(take(due, node), Effect.sleep(pauseMs))
    byNode.delete(node)
  })
  return (node: string, item: A): void =>
    void (byNode.get(node)?.add(item) ?? fork(guard(drain(node, new Set([item])))))
})
