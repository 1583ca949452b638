/** Finds out whether a page has a gateway, and whether the cloud behind that answers. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import type { PageClient } from "./session.ts"

export type ConnectionState = "connecting" | "connected" | "stalled"

const probeInterval = "5 seconds"
/** Longer than an election. */
const stalledAfter = "3 seconds"

/**
 * A gateway keeps a page's results while it has no cloud, and says nothing. So this asks for a sync now and
 * then, which takes the whole way to the leader.
 */
export const watchConnection = (client: PageClient, onChange: (state: ConnectionState) => void) => {
  const known = { hasGateway: false, isStalled: false }
  const learn = (news: Partial<typeof known>) =>
    Effect.sync(() => {
      const { hasGateway, isStalled } = Object.assign(known, news)
      onChange(!hasGateway ? "connecting" : isStalled ? "stalled" : "connected")
    })
  const probe = Effect.gen(function* () {
    yield* Effect.sleep(probeInterval)
    const overdue = yield* Effect.forkChild(Effect.delay(learn({ isStalled: true }), stalledAfter))
    yield* client.synced
    yield* Fiber.interrupt(overdue)
    yield* learn({ isStalled: false })
  })
  return Effect.raceFirst(
    Effect.forever(probe),
    Stream.runForEach(client.nodes, (nodes) =>
      learn({ hasGateway: Array.from(nodes.values()).some(({ status }) => status === "up") })
    )
  )
}
