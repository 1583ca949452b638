/** Faults of the servers that keep the log of a cloud on JetStream. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NatsCluster } from "../../../../harness/nats/NatsCluster.ts"
import { type Fault, list, seconds } from "./Fault.ts"

type Server = NatsCluster["servers"][number]

/** The servers that have a fault now. */
const busy = new Set<Server>()

/** A fault of `count` servers, which holds until its scope closes. It prefers the leader of the log. */
const serverFault = (
  kind: string,
  weight: number,
  count: number,
  impose: (server: Server, nats: NatsCluster) => Effect.Effect<unknown, never, Scope.Scope>
): Fault => ({
  kind,
  weight,
  isAlone: false,
  draw: Effect.fnUntraced(function* ({ nats }, random) {
    if (nats === undefined) return undefined
    const leader = yield* nats.leaderOf("distri")
    const servers =
      count === 1 && leader !== undefined && random.chance(0.5)
        ? [leader]
        : random.sample(nats.servers, count)
    if (servers.some((server) => busy.has(server))) return undefined
    for (const server of servers) busy.add(server)
    // Up to longer than an election, so that a deposed leader returns.
    const length = seconds(random, 1, 12)
    return {
      what: `${kind} (${list(servers.map(({ name }) => name))}) for ${length} s`,
      nodes: [],
      run: Effect.gen(function* () {
        for (const server of servers) {
          yield* Effect.addFinalizer(() => Effect.sync(() => busy.delete(server)))
          yield* impose(server, nats)
        }
        yield* Effect.sleep(length * 1000)
      })
    }
  })
})

const killed = ({ kill, start }: Server) => Effect.acquireRelease(kill, () => start)

export const natsFaults: ReadonlyArray<Fault> = [
  serverFault("nats: kill one", 4, 1, killed),
  serverFault("nats: kill a majority", 1, 2, killed),
  serverFault("nats: kill all", 1, 3, killed),
  serverFault("nats: pause one", 3, 1, ({ signal }) =>
    Effect.acquireRelease(signal("SIGSTOP"), () => signal("SIGCONT"))
  ),
  serverFault("nats: isolate one", 3, 1, ({ name }, { network }) =>
    network.impose({ isCut: true, covers: (from, to) => from === name || to === name })
  )
]
