/**
 * Provides `OtherNodes`, through which the database finds the nodes that do not support language 2
 * ("V2"), and sends reservations to the leader. A reservation queues a transaction that had a conflict, so
 * that its retry does not collide with the others again.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { describeOutdated, Reserve, supportsV2 } from "../../database/DatabaseServicesV2.ts"
import { OtherNodes } from "../../database/internal/otherNodes.ts"
import { LogMember } from "../../log/LogMember.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable, type NodeView } from "../../nodes/NodeTable.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import { callNode } from "../NodeCall.ts"

/** `isPinnedToLanguage1`: this node has the option `language: 1`, so it reports itself as outdated. */
export const layer = (self: NodeId, isPinnedToLanguage1: boolean) =>
  Layer.effect(
    OtherNodes,
    Effect.gen(function* () {
      const { status: logStatus } = yield* LogMember
      const { nodes } = yield* NodeTable
      const pool = yield* ConnectionPool

      /**
       * The other nodes that are not known to support language 2. A member of the log counts even while it is
       * down, because the cloud relies on its return.
       */
      const nodesWithoutV2 = Effect.map(logStatus, ({ learners, voters }) => {
        const views = SubscriptionRef.getUnsafe(nodes)
        const running = Array.from(views.values())
          .filter(isRunning)
          .map(({ info }) => info.node)
        return Array.from(new Set([...voters, ...learners, ...running]))
          .map((node) => ({ node, view: views.get(node as NodeId) }))
          .filter(
            ({ node, view }) => node !== self && (view === undefined || !supportsV2(view.info))
          )
      })

      /** If all of `nodesWithoutV2` have just started, waits up to 1 s for them to list their services. */
      const awaitServiceLists = Effect.repeat(nodesWithoutV2, {
        schedule: Schedule.spaced("50 millis"),
        times: 20,
        while: (remaining) =>
          remaining.length > 0 &&
          remaining.every(({ view }) => view?.status === "up" && !hasListedServices(view))
      })

      const outdatedReasons = awaitServiceLists.pipe(
        Effect.andThen(nodesWithoutV2),
        Effect.map((outdated) =>
          outdated.map(({ node, view }) =>
            hasListedServices(view)
              ? describeOutdated(node)
              : `${node} has not reported its release (is it running?)`
          )
        )
      )

      const awaitLeaderChange = (oldLeader: string) =>
        Effect.repeat(Effect.delay(logStatus, "250 millis"), {
          while: ({ leader }) => leader === oldLeader
        })

      return {
        outdatedReasons: isPinnedToLanguage1
          ? Effect.succeed([describeOutdated(self)])
          : outdatedReasons,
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

const isRunning = ({ info, status }: NodeView) =>
  status !== "down" && info.state !== "draining" && info.state !== "stopped"

const hasListedServices = (view: NodeView | undefined) =>
  view !== undefined && view.info.services.length > 0
