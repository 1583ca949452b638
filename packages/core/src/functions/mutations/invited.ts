/** A node's side of the mutations that go to any node instead of the leader (`pure/Spread.ts`). */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { CurrentRequest, redirect } from "../../rpc/RequestContext.ts"
import type { Call } from "./call.ts"

const lagMax = Duration.millis(500)
const session = { consistency: "session", timeout: lagMax } as const
const bounded = { consistency: "bounded", maxLag: lagMax, timeout: lagMax } as const

/** Runs `reply` for a request, and notes whether the node invites the next one. */
export const serve = <A, E>(call: Call, reply: Effect.Effect<A, E>): Effect.Effect<A, E> => {
  const { host, nowMs, spread } = call.node
  const { admitted } = Context.get(call.context, CurrentRequest)
  // An engine's nodes learn of each other's commits late, and so would conflict more.
  if (admitted === undefined || host.isFollower === undefined) return reply
  const isInvited = admitted.isInvited === true
  const mayLag = isInvited && host.isFollower()
  let hasBegun = false
  const running = Effect.suspend(() => {
    hasBegun = true
    spread.began(nowMs())
    return mayLag ? Effect.flatMapEager(awaitRecent(call), () => reply) : reply
  })
  return Effect.onExitPrimitive(running, () => {
    const {
      retries: { isContended },
      service
    } = call
    if (hasBegun)
      admitted.invites = spread.ended({ service: service._tag, isInvited, isContended }, nowMs())
    return undefined
  })
}

/**
 * Waits for what the caller has seen, since the handler would conflict with that caller's own writes. A follower
 * that is far behind or cut off sends the caller back before anything has run (FN61).
 */
const awaitRecent = ({ context, node: { host } }: Call): Effect.Effect<unknown> => {
  const request = Context.get(context, CurrentRequest)
  if (host.stateNow(session, request) && host.stateNow(bounded, request)) return Effect.void
  return host.stateFor(bounded).pipe(
    Effect.andThen(host.stateFor(session)),
    Effect.catch(({ message }) => redirect(message))
  )
}
