/** Mutations at the highest rate on real processes, and then a failover: `pnpm check mutations`. */
import type { Address, CallOptions } from "@distri/core"
import { Effect, Fiber, Option, Schedule, Stream } from "effect"
import { RpcClient } from "effect/rpc"
import assert from "node:assert/strict"
import { parsed, wholeOf } from "../../../harness/commandLine.ts"
import * as ProgramCloud from "../ProgramCloud.ts"
import { runCheck, say, whole } from "../../../harness/verdict.ts"
import { Count, CountAs, Counters, CountHeld, Heap, Me } from "./api.ts"
import { liveHeap } from "./liveHeap.ts"

type Cloud = ProgramCloud.ProgramCloud

const counters = 10_000
const samplesPerThird = 10
/** Compaction of the log makes the heap rise and fall. */
const growthMax = 0.1

const help = `Calls mutations on three nodes with disks as fast as they answer, and then kills the leader.

  pnpm check mutations [options]

  --minutes N  how long the load goes on before the leader is killed (20)
  --callers N  how many calls are in flight (256)
  --help

Each call counts one of ${whole(counters)} counters, and every tenth the same one. Half of the calls have a user,
each another. Judged: no call fails; in no process is the heap of the last third more than ${100 * growthMax} % above
that of the middle third; each counter has answered each number once. After kill -9 of the leader, a retry gets
the first result: with a key from before the load, in the calls that were in flight, and with the key in an
error. The status is 0 when all of it held, 1 when not, and 2 when the options are wrong.

A node's buffers fill during its first 100,000 mutations, so a run of fewer than 300,000 fails for its heap.
`

const { values } = parsed({
  options: {
    minutes: { type: "string", default: "20" },
    callers: { type: "string", default: "256" },
    help: { type: "boolean", default: false }
  }
})
if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}
const minutes = wholeOf("minutes", values.minutes, 1)
const callers = wholeOf("callers", values.callers, 1)

const makeLoad = ({ client }: Cloud) => {
  /** If n calls got the numbers 1 to n, their sum is known. So the client's heap can stay level, too. */
  const answers = new Map<string, { calls: number; sum: number }>()
  let [begun, answered, isOver] = [0, 0, false]
  const call = Effect.suspend(() => {
    const number = begun++
    const id = `load/${Math.random() < 0.1 ? 0 : number % counters}`
    const counted =
      number % 2 === 0
        ? client.call(Count, id)
        : client.call(CountAs, id).pipe(Me.as({ id: `user-${number}` }))
    return Effect.map(counted, (count) => {
      const { calls, sum } = answers.get(id) ?? { calls: 0, sum: 0 }
      answers.set(id, { calls: calls + 1, sum: sum + count })
      answered++
    })
  })
  const caller = Effect.repeat(call, { until: () => isOver })
  const check = Effect.gen(function* () {
    const found = yield* Stream.runCollect(client.collection(Counters).stream())
    const stored = new Map(found.map(({ document }) => [document._id, document.count]))
    for (const [id, { calls, sum }] of answers) {
      assert.equal(stored.get(id), calls, `${id} is ${stored.get(id)} after ${calls} calls`)
      assert.equal(sum, (calls * (calls + 1)) / 2, `${id} did not answer each number once`)
    }
    yield* say(`${whole(answers.size)} counters are exact, and have answered each number once`)
  })
  return {
    run: Effect.replicateEffect(caller, callers, { concurrency: "unbounded", discard: true }),
    stop: Effect.sync(() => (isOver = true)),
    answered: () => answered,
    check
  }
}
type Load = ReturnType<typeof makeLoad>

const megabytes = (bytes: number) => `${(bytes / 2 ** 20).toFixed(1)} MiB`

/** Samples the heaps for `minutes`, and returns the rate and the processes whose heap has grown. */
const watchHeaps = Effect.fnUntraced(function* ({ client, nodes }: Cloud, load: Load) {
  const names = [...nodes, "the client"]
  const heaps = Effect.all([
    ...nodes.map((node) => client.call(Heap, undefined, { node })),
    liveHeap
  ])
  const startMs = performance.now()
  const samples: Array<ReadonlyArray<number>> = []
  let last = { ms: startMs, answered: 0 }
  while (samples.length < 3 * samplesPerThird) {
    const dueMs = startMs + ((samples.length + 1) * minutes * 60_000) / (3 * samplesPerThird)
    yield* Effect.sleep(Math.max(0, dueMs - performance.now()))
    const sample = yield* heaps
    const now = { ms: performance.now(), answered: load.answered() }
    const rate = (1000 * (now.answered - last.answered)) / (now.ms - last.ms)
    yield* say(
      `${whole(now.answered)} mutations, ${whole(rate)}/s; heaps ${sample.map(megabytes).join(", ")}`
    )
    samples.push(sample)
    last = now
  }
  const meanOf = (third: number, at: number) =>
    samples
      .slice(third * samplesPerThird, (third + 1) * samplesPerThird)
      .reduce((sum, sample) => sum + sample[at]! / samplesPerThird, 0)
  for (const [at, name] of names.entries())
    yield* say(
      `heap of ${name}, by thirds: ${[0, 1, 2].map((third) => megabytes(meanOf(third, at))).join(", ")}`
    )
  return {
    rate: (1000 * last.answered) / (last.ms - startMs),
    grown: names.filter((_, at) => meanOf(2, at) > meanOf(1, at) * (1 + growthMax))
  }
})

/** One call without a user and one with, each of a new counter: so its first result is 1. */
const firstCalls = ({ client }: Cloud, name: string) => {
  const callOf = (user: string | undefined) => {
    const id = `${name}, ${user === undefined ? "without" : "with"} a user`
    const call = (options: CallOptions) =>
      user === undefined
        ? client.call(CountHeld, id, options)
        : client.call(CountAs, id, options).pipe(Me.as({ id: user }))
    const stored = Effect.map(
      client.collection(Counters).get(id),
      (found) => Option.getOrUndefined(found)?.document.count
    )
    const retry = Effect.fnUntraced(function* (idempotencyKey: string | undefined, from: string) {
      assert.equal(yield* call({ idempotencyKey: idempotencyKey! }), 1, `${id}: another result`)
      assert.equal(yield* stored, 1, `${id}: it took effect again`)
      yield* say(`${id}: a retry with the key ${from} got the first result`)
    })
    return { call, stored, retry }
  }
  return [callOf(undefined), callOf("ada")]
}
type FirstCall = ReturnType<typeof firstCalls>[number]

/** Commits a call whose reply never comes. Returns its retry, which waits for the call's error. */
const loseReply = (options: CallOptions) =>
  Effect.fnUntraced(function* ({ call, retry, stored }: FirstCall) {
    const held = RpcClient.withHeaders(call(options), { hold: "" })
    const failing = yield* Effect.forkScoped(Effect.flip(ProgramCloud.untilAdmitted(held)))
    const schedule = Schedule.spaced("20 millis")
    yield* Effect.timeout(
      Effect.repeat(stored, { until: (count) => count === 1, schedule }),
      "30 seconds"
    )
    return Effect.flatMap(Fiber.join(failing), (error) => {
      assert.ok(error._tag === "UnknownOutcome" || error._tag === "DeadlineExceeded", error.message)
      return retry(error.idempotencyKey, `in ${error._tag}`)
    })
  })

/** Kills the leader under load. Returns the retries of calls that it had committed, but not answered. */
const failOver = Effect.fnUntraced(function* (cloud: Cloud, leader: Address.Address) {
  const late = yield* Effect.forEach(
    firstCalls(cloud, "past its deadline"),
    loseReply({ node: leader, timeout: "2 seconds" })
  )
  yield* Effect.sleep("2 seconds")
  const lost = yield* Effect.forEach(
    firstCalls(cloud, "lost with the leader"),
    loseReply({ node: leader, timeout: "10 seconds" })
  )
  yield* cloud.kill(leader)
  yield* say(`killed the leader ${leader}, with ${callers} calls in flight`)
  return [...late, ...lost]
})

const check = Effect.fnUntraced(function* (cloud: Cloud) {
  const early = firstCalls(cloud, "before the load")
  for (const { call } of early) yield* call({ idempotencyKey: "given" })
  const load = makeLoad(cloud)
  const story = Effect.gen(function* () {
    const heaps = yield* watchHeaps(cloud, load)
    const leader = yield* cloud.leader
    const retries = yield* failOver(cloud, leader)
    // Later calls of the client must not displace the results that it has yet to ask for.
    yield* Effect.sleep("10 seconds")
    yield* Effect.all([...early.map(({ retry }) => retry("given", "of the caller")), ...retries])
    yield* Effect.andThen(cloud.restart(leader), load.stop)
    return heaps
  })
  const [{ grown, rate }] = yield* Effect.all([story, load.run], { concurrency: 2 })
  yield* load.check
  const { digest, version } = yield* cloud.agree
  yield* say(`all nodes have the digest ${digest} at version ${whole(version)}`)
  assert.ok(grown.length === 0, `the heap has grown in ${grown.join(", ")}`)
  return `${whole(load.answered())} mutations at ${whole(rate)}/s. None failed, the heaps are level, and retries got the first result`
})

runCheck(ProgramCloud.run(`${import.meta.dirname}/node.ts`, (cloud) => Effect.scoped(check(cloud))))
