/** Faults of the PostgreSQL servers, of the connections to them, and of nodes that hold the write lock. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Semaphore from "effect/Semaphore"
import type { Proxy } from "../../../../harness/postgres/Proxy.ts"
import type { Cloud } from "../Cloud.ts"
import type { PostgresServers } from "../PostgresServers.ts"
import { type Drawn, type Fault, seconds } from "./Fault.ts"

/** Faults of the servers take turns. */
const turn = Semaphore.makeUnsafe(1)

const serverFault = (
  kind: string,
  weight: number,
  run: (servers: PostgresServers, ms: number, cloud: Cloud) => Effect.Effect<void>
): Fault => ({
  kind: `postgres: ${kind}`,
  weight,
  isAlone: false,
  draw: ({ cloud, postgres }, random) => {
    const length = seconds(random, 0, 6)
    return Effect.succeed({
      what: `postgres: ${kind}, ${length} s`,
      nodes: [],
      run: turn.withPermit(Effect.suspend(() => run(postgres!, length * 1000, cloud)))
    })
  }
})

/** An asynchronous standby loses commits, and nodes then stop. Restarted, they leave the loss to the checker. */
const failOver = (servers: PostgresServers, cloud: Cloud, beforeFence: Effect.Effect<unknown>) =>
  Effect.ensuring(
    servers.failOver(beforeFence),
    Effect.suspend(() =>
      Effect.forEach(servers.standby() === "synchronous" ? [] : cloud.running(), ({ name }) =>
        Effect.andThen(cloud.end(name, "SIGKILL"), cloud.start(name))
      )
    )
  )

/** It hits the next node that writes. */
const nodeFault = (
  kind: string,
  weight: number,
  run: (proxy: Proxy, ms: number, cloud: Cloud, node: string) => Drawn["run"]
): Fault => ({
  kind: `postgres: ${kind}`,
  weight,
  isAlone: false,
  draw: Effect.fnUntraced(function* ({ cloud, postgres }, random, free) {
    const fallback = Effect.delay(Effect.succeed(random.pick(free)), "1 second")
    const writers = free.map((name) =>
      Effect.as(postgres!.proxies.get(name)!.atLock(constVoid), name)
    )
    const node = yield* Effect.raceAll([...writers, fallback])
    // Up to longer than a node may hold the write lock in silence.
    const length = seconds(random, 1, 6)
    return {
      what: `postgres: ${kind} (${node}), ${length} s`,
      nodes: [node],
      run: Effect.suspend(() => run(postgres!.proxies.get(node)!, length * 1000, cloud, node))
    }
  })
})

/** A trap of the proxy springs only if its node writes. */
const sprung = (trap: Drawn["run"], then: Drawn["run"] = Effect.void): Drawn["run"] =>
  Effect.flatMap(Effect.timeoutOption(trap, "5 seconds"), ({ _tag }) =>
    _tag === "Some" ? then : Effect.succeed("missed" as const)
  )

/** Synchronously, so that the node cannot commit first. */
const signalAtLock = (proxy: Proxy, cloud: Cloud, node: string) =>
  Effect.andThen(
    Effect.addFinalizer(() => cloud.signal(node, "SIGCONT")),
    proxy.atLock(() => Effect.runSync(cloud.signal(node, "SIGSTOP")))
  )

export const postgresFaults: ReadonlyArray<Fault> = [
  serverFault("failover", 3, (servers, ms, cloud) => failOver(servers, cloud, Effect.sleep(ms))),
  nodeFault("lose a reply", 4, ({ loseReply }) => sprung(loseReply("reset"))),
  serverFault("crash", 4, ({ caughtUp, primary }, ms) =>
    Effect.all([primary().crash, Effect.sleep(ms), primary().start]).pipe(
      Effect.uninterruptible,
      Effect.andThen(caughtUp)
    )
  ),
  nodeFault("pause with the lock", 3, (proxy, ms, cloud, node) =>
    sprung(signalAtLock(proxy, cloud, node), Effect.sleep(ms))
  ),
  nodeFault("kill with the lock", 2, (proxy, _, cloud, node) =>
    sprung(
      signalAtLock(proxy, cloud, node),
      Effect.all([cloud.end(node, "SIGKILL"), cloud.start(node), cloud.ready(node)], {
        discard: true
      })
    )
  ),
  nodeFault("tear a message", 2, ({ tearMessage }) => sprung(tearMessage)),
  nodeFault("silence a reply", 2, ({ loseReply }) => sprung(loseReply("silence"))),
  nodeFault("silence a node", 2, ({ silence }) => silence),
  serverFault("silent failover", 2, (servers, ms, cloud) => {
    const silence = Effect.forEach(servers.proxies.values(), (proxy) => proxy.silence)
    return failOver(servers, cloud, Effect.andThen(Effect.sleep(ms), silence))
  }),
  nodeFault("cut a node off", 3, ({ hold }, ms) => Effect.andThen(hold, Effect.sleep(ms))),
  nodeFault("reset a node", 2, ({ reset }) => reset),
  serverFault("cut the standby off", 2, ({ replication }, ms) =>
    Effect.scoped(Effect.andThen(replication.hold, Effect.sleep(ms)))
  )
]
