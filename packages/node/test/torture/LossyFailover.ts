/**
 * Ends a run on PostgreSQL with a failover that loses acknowledged writes, and does what the nodes then say.
 *
 * One node sleeps through it all. It knows none of the lost commits, so only the new log id can stop it.
 */
import { GetDocument } from "@distri/database/node/DatabaseServices"
import type { ResumeToken } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as fs from "node:fs"
import * as Hang from "../../../harness/hang.ts"
import type { Member } from "./Cloud.ts"
import * as Healing from "./Healing.ts"
import type { PostgresServers } from "./PostgresServers.ts"
import { Counters } from "./workload/collections.ts"
import { Increment } from "./workload/Increment.ts"

const key = "lost"
const stopMax = "20 seconds"

export const run = Effect.fnUntraced(function* (
  options: Healing.Options,
  servers: PostgresServers
) {
  const { client, cloud, findings, nodes, tell } = options
  const counters = client.collection(Counters)
  const awake = nodes.length > 1 ? nodes.slice(0, -1) : nodes
  const asleep = nodes.slice(awake.length)
  const tokens: Array<ResumeToken> = []
  const keepToken = (node: Member) =>
    Effect.andThen(
      client.call(Increment, { key }, { node: node.address }),
      Stream.runForEach(Stream.take(counters.watch(), 1), (event) =>
        Effect.sync(() => event.kind === "ready" && tokens.push(event.token))
      )
    ).pipe(Effect.orDie)
  const restart = ({ name }: Member) =>
    Effect.all([cloud.end(name, "SIGTERM"), cloud.start(name), cloud.ready(name)])

  tell("fault: a failover to an asynchronous standby that lags")
  yield* keepToken(awake[0]!)
  yield* servers.setStandby("asynchronous")
  for (const { name } of asleep) yield* cloud.signal(name, "SIGSTOP")
  yield* servers.failOver(Effect.forEach(awake, keepToken))
  yield* Effect.forEach(awake, (node) => expectStop(options, servers, node), {
    concurrency: "unbounded"
  })

  // The sleeper wakes to a server that has used the lost versions again.
  yield* restart(awake[0]!)
  const write = client.call(Increment, { key: "new" }, { node: awake[0]!.address })
  yield* Effect.orDie(Effect.replicateEffect(write, 20))
  for (const node of asleep) {
    yield* cloud.signal(node.name, "SIGCONT")
    yield* expectStop(options, servers, node)
  }
  yield* Effect.forEach(nodes.slice(1), restart, { concurrency: "unbounded" })
  yield* Healing.heal(options)

  const count = Option.getOrUndefined(yield* Effect.orDie(counters.get(key)))?.document.count
  if (count !== 1) findings.add("loss", `the counter is ${count}, and was 1 before the lost writes`)
  for (const from of tokens) {
    const ended = yield* Stream.runHead(counters.watch({ from })).pipe(
      Hang.timeout(stopMax),
      Effect.match({ onSuccess: () => "an event", onFailure: ({ _tag }) => _tag })
    )
    if (ended !== "ResumeInvalid") findings.add("loss", `a token of the old log gave ${ended}`)
  }
  tell(`  over: the nodes were restarted, and ${tokens.length} old tokens were tried`)
})

/** The node must serve no read and no write, and must log what to do. Runs the statement that it names, if any. */
const expectStop = Effect.fnUntraced(function* (
  { client, findings, tell }: Healing.Options,
  servers: PostgresServers,
  { address, name, place }: Member
) {
  const to = { node: address, timeout: "1 second" } as const
  const calls: Record<string, Effect.Effect<unknown, unknown>> = {
    read: client.call(GetDocument, { collection: Counters.collection, id: key }, to),
    write: client.call(Increment, { key }, to)
  }
  const tryCalls = Effect.forEach(
    Object.entries(calls),
    ([what, call]) =>
      Effect.ignore(Effect.map(call, () => findings.add("loss", `${name} has served a ${what}`))),
    { concurrency: "unbounded" }
  )
  const message = Effect.sync(
    () =>
      /the database of this node has stopped.*/.exec(fs.readFileSync(place.logFile!, "utf8"))?.[0]
  )
  const logged = yield* Effect.andThen(tryCalls, Effect.delay(message, 50)).pipe(
    Effect.repeat({ until: (found) => found !== undefined }),
    Hang.timeoutOrElse({ duration: stopMax, orElse: () => Effect.undefined })
  )
  yield* tryCalls
  if (logged?.includes("restart all nodes") !== true)
    return findings.add("loss", `${name} has not said what to do within ${stopMax}`)
  tell(`${name}: ${logged}`)
  const statement = /run "(.*)", and/.exec(logged)?.[1]
  if (statement !== undefined) yield* servers.primary().sql(statement)
})
