/** Turns what `serve` runs into a program that the agent of `distri dev` can stop and start. */
import { RestartsOften } from "@distri/rpc/base/RestartsOften"
import { DistriNode } from "@distri/node"
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { Program, Reply } from "./messages.ts"

/** Learns of the gateway, if the process has one. */
export type OnReady = (gateway: Pick<Reply, "site" | "url">) => void

/** A failure before `onReady` is the result of `start`. A later one ends the process, as in production. */
export const restartable = (
  page: string | undefined,
  run: (onReady: OnReady) => Effect.Effect<unknown, unknown>
): Program => {
  let stop: Program["stop"]
  const start: Program["start"] = () =>
    new Promise((resolve) => {
      const stopRequest = Deferred.makeUnsafe<void>()
      let onStopped: (() => void) | undefined
      let isReady = false
      stop = () =>
        new Promise((done) => {
          onStopped = done
          Deferred.doneUnsafe(stopRequest, Effect.void)
        })
      const onReady: OnReady = (gateway) => {
        isReady = true
        resolve(gateway)
      }
      Effect.suspend(() => run(onReady)).pipe(
        Effect.provideService(RestartsOften, true),
        Effect.raceFirst(Deferred.await(stopRequest)),
        Effect.catchCause((cause) =>
          isReady
            ? Effect.failCause(cause)
            : Effect.sync(() => resolve({ error: Cause.pretty(cause) }))
        ),
        Effect.map(() => onStopped?.()),
        DistriNode.runMain
      )
    })
  return { page, start, stop: () => stop() }
}
