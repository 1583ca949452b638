/** Answers the calls of other peers, and serves their connections as a node serves those of its clients. */
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import { constUndefined, identity } from "effect/Function"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { Client } from "../../client/Client.ts"
import { NodeId } from "../../cloud/UpdateInfo.ts"
import * as ServerConnection from "../../rpc/ServerConnection.ts"
import type { ServiceRouter } from "../../service/ServiceRouter.ts"
import type { Connection } from "../../transport/Transport.ts"
import type { PeerId } from "../PeerId.ts"
import { PeerKeys } from "../PeerPlatform.ts"
import { AnswerPeer, type Call, FollowCalls } from "../Protocol.ts"
import * as Lists from "./lists.ts"
import type { Rendezvous } from "./rendezvous.ts"

/** Of one other peer. A call may open 17 for a moment: to and from each address, and the relay. */
const connectionsMax = 32
/** For so long after the answer the caller may dial. */
const expectFor = "15 seconds"

/** Serves until the scope closes. */
export const start = Effect.fnUntraced(function* (
  router: ServiceRouter["Service"],
  { addresses, expect }: Rendezvous
) {
  const { call } = yield* Client
  const serve = yield* makeServe(router)
  const sessions = yield* FiberMap.make<string>()

  const answer = Effect.fnUntraced(function* ({ from: peer, session, ...ways }: Call) {
    const dial = yield* expect({
      session,
      peer,
      side: "callee",
      use: (way) => serve(peer, way)
    })
    // If the outcome is unknown, the caller may have the answer all the same.
    yield* Effect.ignore(
      call(AnswerPeer, { session, addresses: addresses() }, { timeout: "5 seconds" })
    )
    yield* Effect.all([dial(ways), Effect.sleep(expectFor)], { concurrency: 2 })
  }, Effect.scoped)

  yield* router.open
  yield* Lists.changes((after) => call(FollowCalls, { after })).pipe(
    Stream.map((change) =>
      change.kind === "list" ? change.items : change.kind === "entered" ? [change.item] : []
    ),
    Stream.flattenIterable,
    Stream.runForEach((call) =>
      FiberMap.run(sessions, call.session, answer(call), { onlyIfMissing: true })
    ),
    Effect.tapError(({ message }) =>
      Effect.logWarning(`other peers cannot reach this one: ${message}`)
    ),
    Effect.retry(Schedule.spaced("30 seconds")),
    Effect.forkScoped
  )
})

const makeServe = Effect.fnUntraced(function* (router: ServiceRouter["Service"]) {
  const { cloud, name } = yield* PeerKeys
  const context: ServerConnection.SessionContext = {
    node: NodeId.make(name),
    cluster: cloud,
    router,
    counted: identity,
    announce: () => Effect.never,
    // Only nodes send these, and no node passes the check of the key.
    onLog: constUndefined,
    onReport: constUndefined,
    onAlive: constUndefined,
    onEnd: constUndefined
  }
  const open = new Map<number, PeerId>()
  let last = 0
  return (peer: PeerId, connection: Connection) =>
    Effect.suspend(() => {
      if ([...open.values()].filter((other) => other === peer).length >= connectionsMax)
        return Effect.void
      const number = ++last
      open.set(number, peer)
      return Effect.ensuring(
        ServerConnection.serve(context, connection, number),
        Effect.sync(() => open.delete(number))
      )
    })
})
