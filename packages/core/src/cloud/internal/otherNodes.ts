/**
 * Provides `OtherNodes`, through which the database finds the nodes that do not support a language, and sends
 * reservations to the leader. A reservation queues a transaction that had a conflict, so that its retry does
 * not collide with the others again.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { languageOfNode } from "../../database/protocol/numberedServices.ts"
import { Reserve } from "../../database/protocol/WriteServices.ts"
import { OtherNodes } from "../../database/node/internal/otherNodes.ts"
import type { Reservation } from "../../database/protocol/internal/transaction/protocol.ts"
import { LogMember } from "../../log/LogMember.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable, type NodeView } from "../../nodes/NodeTable.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import { callNode } from "../NodeCall.ts"

/** `ownLanguage`: the highest language that this node lets the cloud enable. */
export const layer = (self: NodeId, ownLanguage: number, hasEngine: boolean) =>
  Layer.effect(
    OtherNodes,
    Effect.gen(function* () {
      const { status: logStatus } = yield* LogMember
      const { nodes } = yield* NodeTable
      const pool = yield* ConnectionPool
      const isUnsure = hasEngine ? yield* makeIsUnsure(self) : () => false

      /**
       * The other nodes that are not known to support `language`. A member of the log counts even while it is
       * down, because the cloud relies on its return.
       */
      const nodesWithout = (language: number) =>
        Effect.map(logStatus, ({ learners, voters }) => {
          const views = SubscriptionRef.getUnsafe(nodes)
          const running = Array.from(views.values())
            .filter(isRunning)
            .map(({ info }) => info.node)
          return Array.from(new Set([...voters, ...learners, ...running]))
            .map((node) => ({ node, view: views.get(node as NodeId) }))
            .filter(({ node, view }) => node !== self && languageOf(view) < language)
        })

      /** If all of `nodesWithout` have just started, waits up to 1 s for them to list their services. */
      const awaitServiceLists = (language: number) =>
        Effect.repeat(nodesWithout(language), {
          schedule: Schedule.spaced("50 millis"),
          times: 20,
          while: (remaining) =>
            remaining.length > 0 &&
            remaining.every(({ view }) => view?.status === "up" && !hasListedServices(view))
        })

      const outdatedFor = (language: number) =>
        Effect.repeat(nodesWithout(language), {
          schedule: Schedule.spaced("50 millis"),
          while: ({ length }) => length === 0 && language <= ownLanguage && isUnsure()
        }).pipe(
          Effect.andThen(awaitServiceLists(language)),
          Effect.andThen(nodesWithout(language)),
          Effect.map((others) => [
            ...(ownLanguage < language ? [describeOutdated(self, ownLanguage)] : []),
            ...others.map(({ node, view }) => reasonOf(node, view))
          ])
        )

      const awaitLeaderChange = (oldLeader: string) =>
        Effect.repeat(Effect.delay(logStatus, "250 millis"), {
          while: ({ leader }) => leader === oldLeader
        })

      return {
        outdatedFor,
        showToOthers: yield* makeShowToOthers(self),
        // Returns whether another node granted it. If not, the database uses this node's own queue.
        reserveOnLeader: (reservation) =>
          Effect.flatMap(logStatus, ({ leader }) =>
            leader === undefined || leader === self
              ? Effect.succeed(false)
              : Effect.raceFirst(
                  Effect.isSuccess(callNode(pool.connectToNode(leader))(Reserve, reservation)),
                  Effect.as(awaitLeaderChange(leader), false)
                )
          )
      }
    })
  )

const makeShowToOthers = Effect.fnUntraced(function* (self: NodeId) {
  const [{ nodes }, pool] = [yield* NodeTable, yield* ConnectionPool]
  const fork = yield* FiberSet.makeRuntime()
  return (reservation: Reservation) => {
    for (const [node, view] of SubscriptionRef.getUnsafe(nodes)) {
      if (node === self || !isRunning(view)) continue
      const call = callNode(pool.connectToNode(node))(Reserve, reservation)
      fork(Effect.ignore(Effect.timeout(call, "1 second")))
    }
  }
})

/** Longer than the lease of a lost leader, or the backoff of a dial, and then a look for the leader. */
export const meetingMs = 7000

/**
 * An engine lists no members, and nodes meet at its leader. So one that starts without a leader, or as the leader,
 * may not know the others yet (WR10). It does if it is the first leader, once it has met the leader that it found,
 * and once it or a node that it knows has run for a while.
 */
export const makeIsUnsure = Effect.fnUntraced(function* (self: NodeId) {
  const [clock, { nodes }] = [yield* Clock.Clock, yield* NodeTable]
  const { leader, term } = yield* (yield* LogMember).status
  const isFirst = term === 0 || (term === 1 && leader === self)
  const startedNs = clock.monotonicTimeNanosUnsafe()
  const knowsAll = ({ info: { incarnation, node } }: NodeView) =>
    node !== self && (node === leader || clock.currentTimeMillisUnsafe() - incarnation > meetingMs)
  return () =>
    !isFirst &&
    Number(clock.monotonicTimeNanosUnsafe() - startedNs) < meetingMs * 1e6 &&
    !Array.from(SubscriptionRef.getUnsafe(nodes).values()).some(knowsAll)
})

const languageOf = (view: NodeView | undefined) =>
  view === undefined ? 0 : languageOfNode(view.info)

const describeOutdated = (node: string, language: number) =>
  `${node} runs an earlier release or has \`language: ${language}\``

const reasonOf = (node: string, view: NodeView | undefined) =>
  hasListedServices(view)
    ? describeOutdated(node, languageOf(view))
    : `${node} has not reported its release (is it running?)`

export const isRunning = ({ info, status }: NodeView) =>
  status !== "down" && info.state !== "draining" && info.state !== "stopped"

const hasListedServices = (view: NodeView | undefined) =>
  view !== undefined && view.info.services.length > 0
