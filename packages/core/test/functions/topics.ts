/** A cloud with a topic, whose consumers a test starts and stops on single nodes. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { CloudNode, Collection, Database, db, Mutation, Topic } from "../../src/index.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { type Body, tagOf } from "./mutations.ts"

export class Numbers extends Topic.make("Numbers", Schema.Int) {}

export class Lists extends Collection.make("lists", {
  document: Schema.Struct({ _id: Schema.String, numbers: Schema.Array(Schema.Int) }),
  open: true
}) {}

/** Shows the order of commits, and a write that has committed twice. */
export const append = (list: string, number: number) =>
  db(Lists).update(list, { push: { numbers: number } }, { upsert: true })

/** A consumer that appends each event to the list of its name. */
export const appender = (name: string) => Numbers.consume(name, (number) => append(name, number))

export const range = (length: number) => Array.from({ length }, (_, at) => at)

class Run extends Mutation.make("Run", { payload: Schema.Int, concurrency: 1000 }) {}

const start = Effect.fnUntraced(function* (size: number, options: Partial<CloudNodeOptions>) {
  const bodies: Array<Body> = []
  const handler = Run.toLayer((at) => Effect.asVoid(Effect.gen(bodies[at]!)) as Effect.Effect<void>)
  const ports = [7401, 7402, 7403].slice(0, size)
  const scope = yield* Scope.fork(yield* Effect.scope, "parallel")
  const startNode = (port: number) =>
    CloudNode.layer(RpcGroup.make(Run), {
      listen: address(port),
      seeds: ports.map(address),
      collections: [Lists],
      ...options
    }).pipe(Layer.provide(handler), Layer.build, Scope.provide(Scope.forkUnsafe(scope)))
  const nodes = yield* Effect.forEach(ports, startNode, { concurrency: "unbounded" })
  const client = yield* startClient(ports, size)
  const database = Context.get(nodes[0]!, Database)
  const run = (body: Body) => tagOf(client.call(Run, bodies.push(body) - 1))
  const list = (id: string) =>
    Effect.map(Collection.over(database.documents, Lists).get(id), (found) =>
      found._tag === "Some" ? found.value.document.numbers : []
    )
  return {
    client,
    database,
    nodes,
    run,
    list,
    /** Publishes with one mutation. */
    publish: (...numbers: ReadonlyArray<number>) =>
      run(function* () {
        for (const number of numbers) yield* Numbers.publish(number)
      }),
    /** Waits until the list has `length` numbers, and a little for any more. */
    awaitList: (id: string, length: number) =>
      until(Effect.map(list(id), (numbers) => numbers.length >= length)).pipe(
        Effect.andThen(Effect.delay(list(id), 500))
      ),
    /** Runs a consumer on the node at this index. Returns the effect that stops it. */
    consume: Effect.fnUntraced(function* (consumer: Layer.Layer<never, never, Database>, at = 0) {
      const own = yield* Scope.fork(yield* Effect.scope)
      yield* Effect.provideContext(Layer.buildWithScope(consumer, own), nodes[at]!)
      return Scope.close(own, Exit.void)
    })
  }
})

export const until = <E>(holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(holds, { until: (isSo) => isSo, schedule: Schedule.spaced(50) })

export type Cloud = Effect.Success<ReturnType<typeof start>> & {
  /** Each line begins with its level. */
  readonly logged: ReadonlyArray<string>
  /** Sets the clocks forward. */
  readonly skipMinutes: (minutes: number) => void
}

export const test = (
  name: string,
  body: (cloud: Cloud) => Generator<any, void, any>,
  { size = 1, ...options }: Partial<CloudNodeOptions> & { readonly size?: number } = {}
) =>
  simulated(name, () =>
    Clock.clockWith((clock) => {
      const logged: Array<string> = []
      const logger = Logger.make(({ logLevel, message }) => {
        logged.push(`${logLevel} ${String(message)}`)
      })
      let skippedMs = 0
      const skipMinutes = (minutes: number) => void (skippedMs += minutes * 60_000)
      const currentTimeMillisUnsafe = () => clock.currentTimeMillisUnsafe() + skippedMs
      const monotonicTimeNanosUnsafe = () =>
        clock.monotonicTimeNanosUnsafe() + BigInt(skippedMs) * 1_000_000n
      const skipping: Clock.Clock = Object.assign(Object.create(clock), {
        currentTimeMillisUnsafe,
        currentTimeMillis: Effect.sync(currentTimeMillisUnsafe),
        monotonicTimeNanosUnsafe,
        monotonicTimeNanos: Effect.sync(monotonicTimeNanosUnsafe)
      })
      return Effect.flatMap(start(size, options), (cloud) =>
        Effect.gen(() => body({ ...cloud, logged, skipMinutes }))
      ).pipe(
        Effect.scoped,
        Effect.provide(Logger.layer([logger])),
        Effect.provide(Base),
        Effect.provideService(Clock.Clock, skipping)
      ) as Effect.Effect<void>
    })
  )
