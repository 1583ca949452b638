/** Benchmarks a service that streams small, distinct, typed items. The caller counts them. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { type Benchmark, type Load, contenderUrl, type Run } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import { clientAndServerCpu, cpu, perSecond } from "../metrics.ts"
import { person } from "../request/Message.ts"

export const stream: Benchmark = {
  name: "stream",
  title: "A stream of items of 100 bytes",
  loads: [1, 64, 4096],
  loadLabel: "in each chunk of the source",
  warmUpOperations: 200_000,
  metrics: [perSecond("items/s"), cpu, ...clientAndServerCpu],
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri")],
    ["Effect RPC, TCP", contenderUrl(import.meta.url, "effectRpc")]
  ]
}

const people = Array.from({ length: 20_000 }, (_, id) => ({
  ...person,
  id,
  name: `${person.name} ${id}`,
  email: `${id}.${person.email}`
}))

export const streamPeople = (chunkSize: number) =>
  Stream.map(Stream.range(0, people.length - 1, chunkSize), (index) => people[index]!)

/** Runs one stream after the other. Each item counts as an operation. `inFlight` holds the chunk size. */
export const loopStream =
  (open: (chunkSize: number) => Stream.Stream<unknown, unknown>) =>
  async ({ inFlight: chunkSize, durationMs }: Load): Promise<Run> => {
    let operations = 0
    const consumeStream = Effect.map(
      Stream.runCount(open(chunkSize)),
      (count) => (operations += count)
    )
    return { ...(await loopEffect(consumeStream)({ inFlight: 1, durationMs })), operations }
  }
