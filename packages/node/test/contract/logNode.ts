/**
 * Nodes of a replicated log, one after the other, with nothing else around them: no database, so the
 * log may hold any bytes.
 *
 * The parent process sends commands: a `Place` to listen for the next node, `begin` to start that node, and
 * `close` to close its log. Each is acknowledged with `done`. The process exits when its parent does, or when
 * an invariant is violated.
 */
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import * as Session from "@distri/rpc/server/ServerConnection"
import { Incarnation, NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { Halt } from "@distri/rpc/base/Halt"
import { LogMember } from "@distri/log/protocol/LogMember"
import * as RaftLog from "@distri/log/RaftLog"
import * as DiskStorage from "@distri/log/storage/DiskStorage"
import * as MemoryStorage from "@distri/log/storage/MemoryStorage"
import { protocol } from "@distri/rpc/wire/Handshake"
import { LogServices } from "@distri/log/protocol/LogServices"
import { Server } from "@distri/rpc/server/Server"
import { encodeNode } from "@distri/rpc/wire/Wire"
import type { Address } from "@distri/rpc/transport/Address"
import { type Connection, type Listener, Transport } from "@distri/rpc/transport/Transport"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { identity } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as References from "effect/References"
import * as Scope from "effect/Scope"
import { flushCompileCache } from "node:module"
import { layerRaftTransport } from "@distri/features/node/NodeCall"
import * as DistriNode from "../../src/DistriNode.ts"
import { LogAccess } from "./LogAccess.ts"
import { cluster, type Order, type Place } from "./LogProcess.ts"

const storageOf = ({ data, listen }: Place) =>
  data === undefined
    ? MemoryStorage.layer()
    : DiskStorage.layer({ directory: data, node: listen, cluster, segmentBytes: 256 * 1024 })

/** Runs a node until the scope closes. Its log closes earlier, with the scope `ofLog`. */
const begin = Effect.fnUntraced(function* (place: Place, listener: Listener, ofLog: Scope.Scope) {
  const { listen, retainedMaxBytes, seeds } = place
  const node = NodeId.make(listen)

  const Around = ConnectionPool.layer({ seeds, hello: { cluster, node } }).pipe(
    Layer.provideMerge(NodeTable.layer),
    Layer.provideMerge(Halt.layer)
  )
  const around = yield* Layer.build(Layer.fresh(Around))
  const Log = RaftLog.layer({ cluster, node, retainedMaxBytes }).pipe(
    Layer.provide(storageOf(place)),
    Layer.provide(layerRaftTransport),
    Layer.provide(Layer.succeedContext(around))
  )
  const log = yield* Layer.buildWithScope(Layer.fresh(Log), ofLog)
  const Router = Server.layer(LogServices.merge(LogAccess), node).pipe(
    Layer.provide([LogServices.layer, LogAccess.layer]),
    Layer.provide(Layer.succeedContext(Context.merge(around, log)))
  )
  const server = Context.get(yield* Layer.build(Layer.fresh(Router)), Server)

  const session = {
    node,
    cluster,
    server,
    trackClient: identity,
    onRaftFrame: Context.get(log, LogMember).receive,
    onHeartbeat: () => undefined,
    onReport: () => Effect.void,
    onClose: () => {},
    announce: yield* announcing(listen)
  }
  const { guard, stopped } = Context.get(around, Halt)
  let connections = 0
  yield* listener
    .run((connection) =>
      guard(Effect.suspend(() => Session.serve(session, connection, ++connections)))
    )
    .pipe(Effect.forkScoped)
  return stopped
})

/** A dialling node waits for the handshake. */
const announcing = Effect.fnUntraced(function* (address: Address) {
  const report = new UpdateInfo({
    node: NodeId.make(address),
    address,
    incarnation: Incarnation.make(yield* Clock.currentTimeMillis),
    seq: 0,
    state: "ready",
    role: "replica",
    version: 0,
    load: { inFlight: 0, queued: 0, eventLoopP99Ms: 0, heapRatio: 0 },
    capacity: 1,
    services: [],
    protocol,
    clock: 0
  })
  const { body, head } = encodeNode(report, 0)
  return (connection: Connection) =>
    Effect.andThen(Effect.ignore(connection.send(head, body)), Effect.never)
})

const program = Effect.gen(function* () {
  const orders = yield* Queue.unbounded<Order>()
  process.on("message", (order: Order) => Queue.offerUnsafe(orders, order))
  const starterGone = Effect.callback<void>((resume) => {
    process.once("disconnect", () => resume(Effect.void))
  })
  const done = Effect.sync(() => process.send?.("done"))

  /** Runs one node, until the parent asks for the next. */
  const one = Effect.fnUntraced(function* (place: Place) {
    const transport = yield* Transport
    const listener = yield* transport.listen(place.listen)
    yield* done
    yield* Queue.take(orders)
    const ofLog = yield* Scope.fork(yield* Effect.scope)
    const broken = yield* begin(place, listener, ofLog)
    yield* done
    const next = Effect.gen(function* () {
      while (true) {
        const order = yield* Queue.take(orders)
        if (typeof order !== "string") return order
        yield* Scope.close(ofLog, Exit.void)
        yield* done
      }
    })
    return yield* Effect.raceFirst(next, broken)
  }, Effect.scoped)

  const all = Effect.gen(function* () {
    let order = yield* Queue.take(orders)
    while (typeof order !== "string") order = yield* one(order)
  })
  yield* Effect.raceFirst(all, starterGone)
  // An open IPC channel keeps the process alive.
  if (process.connected) process.disconnect()
})

// One that is killed would not write it.
flushCompileCache()

program.pipe(
  // Expected messages are not logged.
  Effect.provideService(References.MinimumLogLevel, "Warn"),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)
