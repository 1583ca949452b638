/** An `App` on a network in memory. Its mutation, its query and its job run whatever they are given. */
import { Client, CloudNode, type CloudNodeOptions, Mutation, Query, User } from "@distri/core"
import { DistriNode } from "@distri/node"
import {
  Cause,
  Context,
  Deferred,
  Effect,
  Exit,
  Layer,
  Logger,
  Record,
  Schema,
  Scope
} from "effect"
import * as App from "../../../app/src/App.ts"
import { Queue, transact } from "../../../cluster/src/index.ts"
import { CascadedMax } from "../../../functions/src/references/cascade.ts"
import { Disk } from "../../../log/src/storage/Disk.ts"
import { Load } from "../../../rpc/src/base/Load.ts"
import * as MemoryTransport from "../../../rpc/src/transport/MemoryTransport.ts"
import { DialFailed, Transport } from "../../../rpc/src/transport/Transport.ts"
import { address } from "../../../harness/cloud.ts"
import { SeededRandom } from "../../../harness/seededRandom.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { run } from "../inProcess.ts"
import type { History } from "./history.ts"
import { rules, sides } from "./model.ts"
import { collectionOf, translate } from "./release.ts"
import * as Triggers from "./triggers.ts"

export type Action<A = any> = Effect.Effect<A, unknown, any>
export type Engine = CloudNodeOptions<unknown>["engine"]

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
const service = { payload: Schema.Int, error: Schema.String, user: Me }
class Run extends Mutation.make("Run", service) {}
class Look extends Query.make("Look", service) {}
class Jobs extends Queue.make("jobs", Schema.Int) {}

/** The payload of a call or a job is the number of a task. */
interface Task {
  readonly body: Action
  readonly ended: Deferred.Deferred<void, unknown>
  result?: unknown
}

export type Settings = Pick<History, "seed" | "nodes" | "turnMs" | "cascadedMax" | "migrateAfter">

interface Parts {
  readonly collections: ReadonlyArray<unknown>
  readonly handlers: ReadonlyArray<unknown>
  readonly workers: ReadonlyArray<unknown>
  /** Whether it needs the worker of `job`. */
  readonly hasJobs?: boolean
}

export const programOf = (history: History, index: number) => {
  const { hasTriggers, releases, steps } = history
  const release = releases[index]!
  const collections = Record.map(release, (_, side) =>
    collectionOf(
      side,
      releases.slice(0, index + 1).map((each) => each[side]),
      hasTriggers
    )
  )
  const triggers = hasTriggers ? Triggers.partsOf(history, index, collections) : undefined
  const policies = sides.map((side) => {
    const [read, write] = release[side].rules.map(
      (name) => (me: { id: string }) => Effect.succeed(translate(release[side], rules[name](me.id)))
    )
    return collections[side].rules(Me, { read, write })
  })
  const parts: Parts = {
    collections: [collections, triggers?.collections ?? []],
    handlers: [policies, triggers?.handlers ?? []],
    workers: [],
    hasJobs: steps.some(({ kind }) => kind === "job")
  }
  return { parts, collections, index, release, triggers }
}

const makeApp = (
  { collections, handlers, hasJobs, workers }: Parts,
  tasks: Array<Task>
): App.App => {
  const handler = (at: number) =>
    Effect.mapBoth(tasks[at]!.body, {
      onSuccess: (result) => void (tasks[at]!.result = result),
      onFailure: String
    }) as Effect.Effect<void, string>
  const worker = Jobs.consume(function* (at) {
    const block = transact(
      "job",
      function* () {
        yield* handler(at)
      },
      { error: Schema.String }
    )
    yield* Deferred.into(block, tasks[at]!.ended)
  })
  return (App.make as any)({
    api: [Run, Look],
    collections,
    handlers: [Run.toLayer(handler), Look.toLayer(handler), ...handlers],
    workers: hasJobs ? [worker, ...workers] : workers
  })
}

/** The commands find it in the place of `DistriNode.layer`, so they open no socket. */
export const platform = Effect.gen(function* () {
  const memoMap = yield* Layer.makeMemoMap
  const services = yield* Layer.build(
    Layer.mergeAll(MemoryTransport.layer, Load.layerNoop, SeededRandom)
  )
  yield* memoMap.getOrElseMemoize(DistriNode.layer, yield* Effect.scope, () =>
    Effect.succeed(services as never)
  )
  return Context.add(services, Layer.CurrentMemoMap, memoMap)
})

const makeNode = (
  settings: Settings,
  seeds: Array<ReturnType<typeof address>>,
  listen: string,
  engine: Engine
) => {
  const disk = SimDisk.make(new DiskImage())
  const storage = engine
    ? { engine }
    : { data: "/data", log: { segmentBytes: 65_536 }, leaveOnStop: false }
  const options = {
    ...storage,
    listen,
    seeds,
    drainTimeout: 0,
    migrateAfter: settings.migrateAfter
  }
  let scope = Scope.makeUnsafe()
  let node: CloudNode["Service"]
  let isCutOff = false
  const cutOff = (transport: Transport["Service"]) =>
    Transport.of({
      listen: transport.listen,
      dial: (address) =>
        Effect.suspend(() =>
          isCutOff
            ? Effect.fail(new DialFailed({ address, reason: "cut off" }))
            : transport.dial(address)
        )
    })
  const stop = Effect.suspend(() => Scope.close(scope, Exit.void))
  return {
    leads: Effect.suspend(() => Effect.map(node.stats, ({ role }) => role === "leader")),
    start: (app: App.App) =>
      Layer.buildWithScope(app.node(options), (scope = Scope.makeUnsafe())).pipe(
        Effect.map((context) => void (node = Context.get(context, CloudNode))),
        Effect.updateService(Transport, cutOff),
        Effect.provideService(Disk, disk),
        Effect.provideService(CascadedMax, settings.cascadedMax)
      ),
    stop,
    /** It hands nothing over. */
    crash: Effect.gen(function* () {
      const network = yield* MemoryTransport.MemoryNetwork
      isCutOff = true
      for (const each of seeds) yield* network.cut(each)
      yield* stop
      isCutOff = false
    })
  }
}

const together = { concurrency: "unbounded", discard: true } as const

export const startCloud = Effect.fnUntraced(function* <Program extends { readonly parts: Parts }>(
  settings: Settings,
  log: Array<string>,
  engine: Engine,
  programOfRelease: (index: number) => Program
) {
  const logger = Logger.make(({ cause, message }) =>
    log.push(`${message} ${Cause.prettyErrors(cause).join()}`)
  )
  const tasks: Array<Task> = []
  const seeds = [1, 2, 3].slice(0, settings.nodes).map(address)
  const nodes = seeds.map((listen) => makeNode(settings, seeds, listen, engine))
  let release = 0
  let program = programOfRelease(release)
  let app = makeApp(program.parts, tasks)
  const stop = (some: typeof nodes) => Effect.forEach(some, (node) => node.stop, together)
  const restart = (some: typeof nodes) =>
    Effect.andThen(
      stop(some),
      Effect.forEach(some, (node) => node.start(app), together)
    ).pipe(Effect.provideService(Logger.CurrentLoggers, new Set([logger])))
  yield* Effect.addFinalizer(() => stop(nodes))
  yield* restart(nodes)
  const connect = (operator: boolean) =>
    Effect.map(Layer.build(Client.layer({ seeds, operator })), Context.get(Client))
  const [client, operator] = [yield* connect(false), yield* connect(true)]
  const add = (body: Action) => tasks.push({ body, ended: Deferred.makeUnsafe() }) - 1
  const call =
    (target: unknown) =>
    (body: Action, id = "a"): Action =>
      Effect.suspend(() => {
        const at = add(body)
        const calling = client.call(target as typeof Run, at, { timeout: "30 seconds" })
        return Effect.map(Me.as({ id })(calling), () => tasks[at]!.result)
      })
  return {
    operator,
    program: () => program,
    mutate: call(Run),
    query: call(Look),
    job: Effect.fnUntraced(function* (body: Action) {
      const at = add(body)
      yield* call(Run)(Effect.suspend(() => Jobs.offer(at)))
      yield* Deferred.await(tasks[at]!.ended)
      return tasks[at]!.result as any
    }),
    command: (line: string) => run(`${line} --json --address ${seeds.join()}`),
    restartLeader: Effect.flatMap(
      Effect.filter(nodes, ({ leads }) => leads),
      (leaders) =>
        Effect.andThen(
          Effect.forEach(leaders, ({ crash }) => crash),
          restart(leaders)
        )
    ),
    deploy: Effect.suspend(() => {
      program = programOfRelease(++release)
      app = makeApp(program.parts, tasks)
      return restart(nodes)
    })
  }
})
export type Cloud = Effect.Success<ReturnType<typeof startCloud<ReturnType<typeof programOf>>>>
