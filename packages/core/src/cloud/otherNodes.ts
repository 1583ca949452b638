/**
 * Provides `OtherNodes`, through which the database finds the nodes that do not support a language, and sends
 * reservations to the leader. A reservation queues a transaction that had a conflict, so that its retry does
 * not collide with the others again.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { languageOfNode } from "@distri/database/protocol/numberedServices"
import { Reserve } from "@distri/database/protocol/WriteServices"
import { OtherNodes } from "@distri/database/node/replica/otherNodes"
import type { Reservation } from "@distri/database/protocol/transactionRequests"
import { LogMember } from "@distri/log/protocol/LogMember"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { callNode } from "@distri/features/node/NodeCall"
import { isRunning, makeIsUnsure } from "@distri/features/node/runningNodes"
import * as Survey from "@distri/features/node/Survey"

/** `ownLanguage`: the highest language that this node lets the cloud enable. */
export const layer = (self: NodeId, ownLanguage: number, hasEngine: boolean) =>
  Layer.effect(
    OtherNodes,
    Effect.gen(function* () {
      const { status: logStatus } = yield* LogMember
      const readers = yield* Survey.makeOthers(self, "readers")
      const pool = yield* ConnectionPool
      const isUnsure = hasEngine ? yield* makeIsUnsure(self) : () => false

      /** The other nodes that are not known to support `language`. */
      const nodesWithout = (language: number) =>
        Effect.map(readers, (all) => all.filter(({ view }) => languageOf(view) < language))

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

const languageOf = (view: NodeView | undefined) =>
  view === undefined ? 0 : languageOfNode(view.info)

const describeOutdated = (node: string, language: number) =>
  `${node} runs an earlier release or has \`language: ${language}\``

const reasonOf = (node: string, view: NodeView | undefined) =>
  hasListedServices(view)
    ? describeOutdated(node, languageOf(view))
    : `${node} has not reported its release (is it running?)`

const hasListedServices = (view: NodeView | undefined) =>
  view !== undefined && view.info.services.length > 0
