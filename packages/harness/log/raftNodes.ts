/** Nodes of a replicated log in one process, without a cloud around them. They call each other directly. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as RpcTest from "effect/rpc/RpcTest"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { Halt } from "../../rpc/src/base/Halt.ts"
import { LogMember } from "../../log/src/protocol/LogMember.ts"
import * as RaftLog from "../../log/src/RaftLog.ts"
import { type Caller, CallFailed, RaftTransport } from "../../log/src/protocol/RaftTransport.ts"
import { ClusterId, ReplicatedLog } from "../../log/src/protocol/ReplicatedLog.ts"
import type { LogStorage } from "../../log/src/storage/LogStorage.ts"
import * as MemoryStorage from "../../log/src/storage/MemoryStorage.ts"
import { LogServices } from "../../log/src/protocol/LogServices.ts"
import { SeededRandom } from "../seededRandom.ts"
import { raftTransportOf } from "./raftTransportOf.ts"

/** A running node. */
export interface Running {
  readonly name: string
  readonly log: ReplicatedLog["Service"]
  readonly member: LogMember["Service"]
  readonly halt: Halt["Service"]
  /** Stops the node abruptly. Its data on disk is kept. */
  readonly stop: Effect.Effect<void>
}

export interface NodeOptions extends Omit<Partial<RaftLog.Options>, "node"> {
  readonly storage?: Layer.Layer<LogStorage, never, SecureRandom.SecureRandom>
  /** The wall clock of the nodes, in ms. Defaults to the elapsed time. */
  readonly wallMs?: () => number
}

/** A network of nodes that can be cut off from each other. */
export const makeNetwork = Effect.gen(function* () {
  const scope = yield* Effect.scope
  const calls = new Map<string, Caller>()
  const members = new Map<string, LogMember["Service"]>()
  const frozen = new Set<string>()
  let isDisconnected = neverDisconnected

  const peersOf = (from: string, known: ReadonlyArray<string>) => {
    const reached = <A>(all: ReadonlyMap<string, A>, to: string, way: Way) =>
      Effect.suspend(() => {
        if (frozen.has(to) || frozen.has(from)) return Effect.never
        if (isDisconnected(from, to, way)) return Effect.fail(new CallFailed({ started: false }))
        const found = all.get(to)
        return found === undefined
          ? Effect.fail(new CallFailed({ started: false, refused: true }))
          : Effect.succeed(found)
      })
    return raftTransportOf({
      addresses: Effect.succeed(known.filter((other) => other !== from)),
      call: (to) =>
        ((service, payload) =>
          Effect.flatMap(reached(calls, to, "call"), (call) => call(service, payload))) as Caller,
      send: (to, frame) =>
        Effect.map(reached(members, to, "frame"), ({ receive }) => void receive(from, frame)),
      resetBackoff: () => {}
    })
  }

  const start = Effect.fnUntraced(function* (
    name: string,
    known: ReadonlyArray<string>,
    { storage = MemoryStorage.layer(), wallMs, ...options }: NodeOptions = {}
  ) {
    const clock = yield* Clock.Clock
    const shown = wallMs === undefined ? {} : { currentTimeMillisUnsafe: { value: wallMs } }
    const own = yield* Scope.fork(scope)
    const Log = RaftLog.layer({ cluster, ...options, node: name }).pipe(
      Layer.provide(storage),
      Layer.provide(Layer.succeed(RaftTransport, peersOf(name, known))),
      Layer.provide(Layer.succeed(Clock.Clock, Object.create(clock, shown)))
    )
    const context = yield* LogServices.layer.pipe(
      Layer.provideMerge(Log),
      Layer.provideMerge(Halt.layer),
      Layer.provideMerge(SeededRandom),
      Layer.fresh,
      Layer.build,
      Scope.provide(own)
    )
    const client = yield* RpcTest.makeClient(LogServices).pipe(
      Effect.provideContext(context),
      Scope.provide(own)
    )
    const member = Context.get(context, LogMember)
    calls.set(name, ((service: { readonly _tag: string }, payload: unknown) =>
      (client as any)[service._tag](payload)) as Caller)
    members.set(name, member)
    const leave = Effect.sync(() => {
      if (members.get(name) !== member) return
      calls.delete(name)
      members.delete(name)
    })
    yield* Scope.addFinalizer(own, leave)
    const running: Running = {
      name,
      member,
      log: Context.get(context, ReplicatedLog),
      halt: Context.get(context, Halt),
      // From now on, the node's messages are dropped.
      stop: Effect.andThen(leave, Scope.close(own, Exit.void))
    }
    return running
  })

  return {
    start,
    /** Starts nodes that know each other's addresses. */
    startAll: (names: ReadonlyArray<string>, options?: (name: string) => NodeOptions) =>
      Effect.forEach(names, (name) => start(name, names, options?.(name))),
    cut: (cut: (from: string, to: string, way: Way) => boolean) =>
      Effect.sync(() => void (isDisconnected = cut)),
    /** Freezes the node: it neither sends nor replies, but its connections stay open. */
    freeze: (name: string) => Effect.sync(() => void frozen.add(name)),
    caller: (name: string) => calls.get(name)!
  }
})

/** Calls are requests with a reply; frames carry Raft messages. */
type Way = "call" | "frame"

const neverDisconnected = (_from: string, _to: string, _way: Way): boolean => false

export const cluster = ClusterId.make("test")

const soon = Schedule.spaced("5 millis")

/** Returns the leader once all of `nodes` know it. */
export const leaderOf = (nodes: ReadonlyArray<Running>) =>
  Effect.forEach(nodes, ({ member }) => member.status).pipe(
    Effect.map((all) => {
      const leader = all[0]!.leader
      return all.every((status) => status.leader === leader)
        ? nodes.find(({ name }, at) => name === leader && all[at]!.role === "leader")
        : undefined
    }),
    Effect.repeat({ until: (found): found is Running => found !== undefined, schedule: soon })
  ) as Effect.Effect<Running>
