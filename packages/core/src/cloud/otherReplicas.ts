/**
 * Both ends of the calls with which nodes compare their replicas, and copy one to a damaged node. The copy comes
 * from memory, and not from the log's snapshots: of two nodes, the sound one may be no member, and have none.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { OtherReplicas } from "@distri/database/node/integrity/otherReplicas"
import { panelOf, type Vote } from "@distri/database/node/pure/Majority"
import { LogMember, type LogStatus } from "@distri/log/protocol/LogMember"
import { RaftTransport } from "@distri/log/protocol/RaftTransport"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import * as Service from "@distri/rpc/service/Service"
import { type NodeId, offers } from "@distri/rpc/wire/UpdateInfo"
import { layerRaftTransport } from "@distri/features/node/NodeCall"
import { ReplicaStats } from "@distri/features/monitoring/StatusServices"
import { isRunning } from "@distri/features/node/runningNodes"
import { RawDatabase } from "@distri/database/node/RawDatabase"

/**
 * Returns the next chunk of a snapshot for the node `reader`: an empty one if none is ready yet, and null once all
 * were sent and audited. `begins` starts a new snapshot, which has every write that was acknowledged before.
 */
export class CopyReplica extends Service.make("distri/CopyReplica", {
  payload: Schema.Struct({ reader: Schema.String, begins: Schema.Boolean }),
  success: Schema.NullOr(Schema.Uint8Array),
  error: Unavailable,
  access: "internal",
  repeat: "once"
}) {}

const replyTimeout = "3 seconds"
/** A copy holds a state in memory. It is given up if its reader takes no chunk for this long, which allows for building indexes. */
const readerTimeout = "5 minutes"
const gone = new Unavailable({ reason: "SnapshotGone" })

const copyHandler = Effect.gen(function* () {
  const { backup, barrier, integrity } = yield* RawDatabase
  const { status } = yield* LogMember
  const senders = yield* FiberMap.make<string>()
  const queues = new Map<string, Queue.Queue<Uint8Array | null, Unavailable>>()

  const send = Effect.fnUntraced(function* (queue: Queue.Queue<Uint8Array | null, Unavailable>) {
    // All nodes on an engine share their snapshots, and the latest may be of the reader's damaged state.
    if (isOnEngine(yield* status))
      yield* Effect.andThen(barrier, integrity?.writeSnapshot ?? Effect.void)
    yield* Stream.runForEach(Stream.concat(backup, Stream.succeed(null)), (chunk) =>
      Effect.timeout(Queue.offer(queue, chunk), readerTimeout)
    )
  })

  return Effect.fnUntraced(function* ({ begins, reader }: Service.Payload<typeof CopyReplica>) {
    if (begins) {
      const queue = yield* Queue.bounded<Uint8Array | null, Unavailable>(1)
      queues.set(reader, queue)
      yield* FiberMap.run(
        senders,
        reader,
        Effect.ensuring(Effect.ignore(send(queue)), Queue.fail(queue, gone))
      )
    }
    const queue = queues.get(reader) ?? (yield* gone)
    const chunk = yield* Effect.timeoutOption(Queue.take(queue), "1 second")
    return Option.getOrElse(chunk, () => new Uint8Array())
  })
})

export const handlers = Layer.unwrap(
  Effect.map(copyHandler, (handler) => CopyReplica.toLayer(handler))
)

export const layer = (self: NodeId) =>
  Layer.provide(Layer.effect(OtherReplicas, make(self)), layerRaftTransport)

const make = Effect.fnUntraced(function* (self: NodeId) {
  const { local, setAside, status, transferLeadership } = yield* LogMember
  const { nodes } = yield* NodeTable
  const { call } = yield* RaftTransport

  const mayAnswer = (node: string) => {
    const view = SubscriptionRef.getUnsafe(nodes).get(node as NodeId)
    return node !== self && view !== undefined && offers(view.info, ReplicaStats)
  }
  const ask = (node: string): Effect.Effect<ReadonlyArray<Vote>> =>
    Effect.zipWith(call(node)(ReplicaStats, undefined), local.identity, (reply, log) =>
      reply?.log === log && reply.digests.length > 0 ? [{ node, digests: reply.digests }] : []
    ).pipe(
      orGone(replyTimeout),
      Effect.orElseSucceed(() => [])
    )
  const poll = Effect.gen(function* () {
    const logStatus = yield* status
    const { leader } = logStatus
    const running = Array.from(SubscriptionRef.getUnsafe(nodes).values()).filter(isRunning)
    const panel = panelOf(
      [...new Set([...membersOf(logStatus), leader ?? self])],
      [self, ...running.map(({ info }) => info.node)]
    )
    const votes = yield* Effect.forEach(panel.filter(mayAnswer), ask, { concurrency: "unbounded" })
    // On an engine, only the leader can replace the shared snapshot. Otherwise it has enough to do.
    const others = isOnEngine(logStatus) ? [] : panel.filter((node) => node !== leader)
    return { panel, votes: votes.flat(), preferred: leader ? [...others, leader] : others }
  })

  return {
    self,
    poll,
    download: (node) =>
      Stream.paginate(true, (begins) =>
        call(node)(CopyReplica, { reader: self, begins }).pipe(
          orGone("20 seconds"),
          Effect.map((chunk) => (chunk ? [[chunk], Option.some(false)] : [[], Option.none()]))
        )
      ),
    keepsSnapshots: Effect.map(status, (now) => membersOf(now).includes(self)),
    setAside: Effect.fnUntraced(function* (isAside) {
      setAside?.(isAside)
      // The log does that too, but a repair can be over before it looks. On an engine it would be for good.
      if (isAside && !isOnEngine(yield* status)) yield* Effect.ignore(transferLeadership)
    })
  } satisfies OtherReplicas
})

/** A connection that closes can also interrupt a call. */
const orGone =
  (timeout: `${number} seconds`) =>
  <A, E>(call: Effect.Effect<A, E>) =>
    Effect.catchCauseIf(
      Effect.mapError(Effect.timeout(call, timeout), () => gone),
      Cause.hasInterruptsOnly,
      () => Effect.fail(gone)
    )

const membersOf = ({ learners, voters }: LogStatus) => [...voters, ...learners]

const isOnEngine = ({ voters }: LogStatus) => voters.length === 0
