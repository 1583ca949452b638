/** Runs `blog.ts` in the simulator, and prints its `Costs` as JSON. `main.ts` starts it, with the seed as argument. */
import { Client } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { SimKernel } from "@distri/simulation/kernel/SimKernel"
import * as Sim from "@distri/simulation/Sim"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Blog from "./blog.ts"
import * as Counters from "./counters.ts"

const inFlight = 16
/** The first requests compile functions and fill caches. */
const warmUpWaves = 5
const countedWaves = 4

const costs: Record<string, Record<string, number>> = {}

type Work = Effect.Effect<unknown, unknown>

const count = Effect.fnUntraced(function* (
  scenario: string,
  operations: number,
  work: Work,
  start = Counters.start
) {
  const stop = start()
  yield* work
  const counts = (costs[scenario] ??= {})
  for (const [name, sum] of Object.entries<number>(stop()))
    counts[name] = Number((sum / operations).toPrecision(4))
})

/** Requests go in waves, so that their batching hardly depends on the order of fibers. */
const countRequests = Effect.fnUntraced(function* (scenario: string, send: (n: number) => Work) {
  let sent = 0
  const request = Effect.suspend(() => send(sent++))
  const wave = Effect.replicateEffect(request, inFlight, { concurrency: "unbounded" })
  yield* Effect.replicateEffect(wave, warmUpWaves)
  const waves = Effect.replicateEffect(wave, countedWaves, { discard: true })
  yield* count(scenario, countedWaves * inFlight, waves)
  yield* count(scenario, countedWaves * inFlight, waves, Counters.startPromotions)
})

const settle = Effect.sleep("5 seconds")

const countIdleMinute = (scenario: string) =>
  Effect.andThen(settle, count(scenario, 1, Effect.sleep("1 minute")))

const as = (n: number) => Blog.Me.as({ id: Blog.personOf(n) })

const callThreeNodes = Effect.gen(function* () {
  const client = yield* Client
  yield* client.call(Blog.Fill, 0)
  yield* settle
  const { Echo, Like, Show, Total } = Blog
  const services = { call: Echo, query: Show, "query of 50": Total, mutation: Like }
  for (const [name, service] of Object.entries(services))
    yield* countRequests(`3 nodes: ${name}`, (n) =>
      client.call(service as typeof Echo, n).pipe(as(n))
    )
  yield* Effect.scoped(countLiveWrites)
})

const subscriberCount = 5
const liveWrites = 10

/** One write at a time changes one row of a list, which each of several users follows. */
const countLiveWrites = Effect.gen(function* () {
  const client = yield* Client
  for (let n = 0; n < subscriberCount; n += 1)
    yield* client.subscribe(Blog.Latest, 0, () => {}).pipe(as(n))
  let round = 0
  const write = Effect.suspend(() => {
    const n = Blog.requestForLatest(round++)
    return Effect.andThen(client.call(Blog.Like, n).pipe(as(n)), client.synced)
  })
  const writes = Effect.replicateEffect(write, liveWrites, { discard: true })
  yield* writes
  yield* count("3 nodes: live write", liveWrites, writes)
})

const callOwnGateway = Effect.gen(function* () {
  const gateway = yield* Gateway.handler({
    services: Blog.services,
    authenticate: ({ token = "" }) => Effect.succeed({ id: token })
  })
  const post = (service: string, n: number) =>
    Effect.promise(async () => {
      const headers = {
        authorization: `Bearer ${Blog.personOf(n)}`,
        "content-type": "application/json"
      }
      const init = { method: "POST", headers, body: String(n) }
      const response = await gateway.fetch(new Request(`http://localhost/call/${service}`, init))
      const text = await response.text()
      if (!response.ok) throw new Error(`${service} has failed: ${text}`)
    })
  yield* post("Fill", 0)
  yield* settle
  yield* countRequests("1 node: HTTP query", (n) => post("Show", n))
  yield* countRequests("1 node: HTTP mutation", (n) => post("Like", n))
  yield* countIdleMinute("1 node: idle minute")
})

const blogNode = ({ address, others }: Sim.Node) =>
  Blog.node({ listen: address, seeds: others, data: "data" })

const simulate = async (
  program: Pick<Sim.Options<never, never, any>, "nodes" | "node" | "client">
) => {
  const report = await Effect.runPromise(
    Sim.run({
      ...program,
      seed: Number(process.argv[2]),
      clients: 1,
      duration: "10 minutes",
      livenessPhase: 0,
      network: { delayMinMs: 0.1, delayMaxMs: 0.1, lossRatio: 0, splitRatio: 0 },
      hardware: Sim.disksThatSyncWithin(0),
      check: [Sim.noStalls, Sim.noErrors]
    })
  )
  if (report.violations.length > 0) throw new Error(Sim.describe(report))
}

// Tasks run first in, first out, as in production. In a random order, any change would redraw the batches.
const { stepsUntil } = SimKernel.prototype
SimKernel.prototype.stepsUntil = function (...args) {
  Object.assign(this["options"], { interleaving: undefined })
  return stepsUntil.apply(this, args)
}

Counters.install()
await simulate({
  nodes: 3,
  node: blogNode,
  client: Effect.fnUntraced(function* ({ nodes }) {
    // While they are empty: the single node shows what documents add.
    yield* countIdleMinute("3 nodes: idle minute")
    yield* Effect.provide(callThreeNodes, Client.layer({ seeds: nodes }))
  })
})
await simulate({
  nodes: 1,
  node: (node) => Layer.provide(Layer.effectDiscard(callOwnGateway), blogNode(node)),
  // The node drives itself. This only keeps the run going until it has finished.
  client: () => Effect.sleep("75 seconds")
})
process.stdout.write(JSON.stringify(costs))
