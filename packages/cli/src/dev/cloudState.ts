/** What `distri dev` learns from its nodes: when they are ready, and which one leads. */
import { type Address, Client, StatsService } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { LocalCloud, LocalNode } from "./LocalCloud.ts"

const often = Schedule.spaced("150 millis")

/** Waits until `holds` returns true. */
export const until = (holds: () => boolean) =>
  Effect.asVoid(
    Effect.repeat(Effect.void, { until: holds, schedule: Schedule.spaced("25 millis") })
  )

/** Each call has a new client, because a client backs off after failures. */
export const statsOf = (node: Address.Address) =>
  Client.use(({ call }) => call(StatsService, undefined, { node, timeout: "2 seconds" })).pipe(
    Effect.provide(Client.layer({ seeds: [node], warm: 0, operator: true })),
    Effect.orElseSucceed(() => undefined)
  )

export const pollUntilReady = (node: Address.Address) =>
  Effect.repeat(statsOf(node), { until: (stats) => stats?.state === "ready", schedule: often })

/**
 * Calls `onLeader` for each new leader, until the scope closes. Returns once there is one, and the cloud
 * survives the loss of a node, unless it is too small for that. With the option `engine`, it has no voters to lose.
 */
export const followLeader = Effect.fnUntraced(function* (
  { nodes }: LocalCloud,
  onLeader: (leader: LocalNode) => void
) {
  yield* until(() => nodes.every(({ state }) => state === "running"))
  let leader: LocalNode | undefined
  let leaderProcess: LocalNode["runner"]["process"]
  const check = Effect.gen(function* () {
    const [views] = yield* Stream.runCollect(Stream.take((yield* Client).nodes, 1))
    const leads = Array.from(views!.values()).filter(
      ({ info, status }) => info.role === "leader" && status === "up"
    )
    const found = nodes.find(
      ({ name, state }) => state === "running" && leads.some(({ info }) => info.node === name)
    )
    if (found === undefined || found.runner.process === leaderProcess) return
    leaderProcess = found.runner.process
    onLeader((leader = found))
  })
  yield* Effect.repeat(check, often).pipe(
    Effect.provide(
      Client.layer({ seeds: nodes.map(({ address }) => address), warm: 3, operator: true })
    ),
    Effect.forkScoped
  )
  const survivesMin = nodes.length < 3 ? 0 : 1
  yield* Effect.suspend(() => (leader ? statsOf(leader.address) : Effect.undefined)).pipe(
    Effect.repeat({
      until: (stats) =>
        stats !== undefined && stats.survives >= (stats.voters.length === 0 ? 0 : survivesMin),
      schedule: often
    })
  )
})
