/** Threaded handlers with asynchronous native code, in the simulator. */
/* oxlint-disable eslint/no-restricted-globals, eslint/no-restricted-properties -- the subject of the tests */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { execFile } from "node:child_process"
import { pbkdf2 } from "node:crypto"
import { once } from "node:events"
import { createReadStream, readFileSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { Worker } from "node:worker_threads"
import { createGunzip, createGzip, gunzip, gzip } from "node:zlib"
import { Client, CloudNode, Service } from "../index.ts"
import { Threads } from "../node.ts"
import { Sim } from "../simulation.ts"

const shape = { payload: Schema.Int, success: Schema.String, repeat: "pure" } as const
class Work extends Service.make("Work", shape) {}
class Chunks extends Service.make("Chunks", { ...shape, stream: true }) {}

/** Saved before any run, so the simulator does not replace them. */
const [nativePbkdf2, realSetImmediate] = [pbkdf2, setImmediate]
const compute = (iterations = 1) => promisify(nativePbkdf2)("a", "b", iterations, 8, "sha256")
const roundTrip = async (text: string) =>
  String(await promisify(gunzip)(await promisify(gzip)(text)))

const handlerOf = (run: (input: number) => Promise<unknown>) =>
  Work.toLayer((input) =>
    Effect.map(
      Effect.promise(() => run(input)),
      String
    )
  )
type Handler = ReturnType<typeof handlerOf>

const threaded = (handler: Handler) =>
  Threads.layer(import.meta.url, [Work], handler, { threads: 3 })
const appOf = (handler: Handler) => (options: Parameters<typeof CloudNode.layer>[1]) =>
  Layer.provide(CloudNode.layer(RpcGroup.make(Work), options), handler)

const callWork = (input: number) =>
  Client.use((client) => client.call(Work, input, { timeout: "5 seconds" })).pipe(
    Effect.catch(({ _tag }) => Effect.succeed(_tag))
  )

const simulate = async (
  handler: Handler,
  program: Effect.Effect<unknown, unknown, Client> = callWork(0),
  changes: Partial<Sim.Options<unknown, unknown>> = {}
) => {
  // A tick after each of its reports, Vitest puts back `process.nextTick`, also over the simulator's.
  await nextTurn()
  let result: unknown
  const { hash, violations } = await Sim.run<unknown, unknown>({
    seed: 1,
    nodes: 1,
    node: ({ address }) => appOf(threaded(handler))({ listen: address }),
    clients: 1,
    client: ({ nodes }) =>
      program.pipe(
        Effect.map((value) => (result = value)),
        Effect.provide(Client.layer({ seeds: nodes }))
      ),
    duration: "20 seconds",
    livenessPhase: "1 second",
    ...changes
  }).pipe(Effect.runPromise)
  return {
    hash,
    result,
    problems: violations.map(({ detail, rule }) => `${rule}: ${detail}`).join()
  }
}

/** The result of two runs, which must pass and be identical. */
const resultOf = async (...args: Parameters<typeof simulate>) => {
  const first = await simulate(...args)
  assert.strictEqual(first.problems, "")
  assert.deepEqual(await simulate(...args), first)
  return first.result
}

const openPipeline = () =>
  createReadStream(import.meta.filename, { highWaterMark: 1024 })
    .pipe(createGzip())
    .pipe(createGunzip({ chunkSize: 1024 }))

const failureOf = (handler: Handler) =>
  Sim.check(appOf(handler), {
    replay: { seed: 1, nodes: 1, steps: [{ call: "Work", payload: 0 }] }
  }).pipe(
    Effect.flip,
    Effect.map(({ message }) => message),
    Effect.runPromise
  )

describe("[SIM73] a threaded handler", () => {
  const emptyModule = Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0)
  const compile = () => Reflect.get(globalThis, "WebAssembly").compile(emptyModule)

  it.each<[string, () => Promise<unknown>, string]>([
    ["zlib", () => roundTrip("text"), "text"],
    [
      "native work that fails",
      () => promisify(gunzip)("text").catch(({ code }) => code),
      "Z_DATA_ERROR"
    ],
    ["WebAssembly", compile, "[object WebAssembly.Module]"],
    ["Web Crypto", () => crypto.subtle.digest("SHA-1", emptyModule), "[object ArrayBuffer]"],
    [
      "native work that a timer starts",
      () => new Promise((resolve) => setTimeout(() => resolve(roundTrip("late")), 10)),
      "late"
    ],
    [
      "native work against a timer",
      () => Promise.race([sleep(1, "timer"), compute(50_000).then(() => "work")]),
      "work"
    ],
    [
      "a simulated hour after native work",
      () => compute().then(() => sleep(3_600_000)),
      "DeadlineExceeded"
    ],
    [
      "a promise that never settles",
      () => compute().then(() => new Promise(() => {})),
      "DeadlineExceeded"
    ]
  ])("awaits %s", async (_, run, expected) => {
    assert.strictEqual(await resultOf(handlerOf(run)), expected)
  })

  it("awaits a simulated request between pieces of native work", async () => {
    const handler = handlerOf(async () => {
      const response = await fetch(`https://shop.invalid/${await roundTrip("a")}`)
      return roundTrip(await response.text())
    })
    const result = await resultOf(handler, callWork(0), { fetch: ({ url }) => new Response(url) })
    assert.strictEqual(result, "https://shop.invalid/a")
  })

  it("imports a module and reads a file in its layer, and the first import leaves no trace", async () => {
    const source = `Math.random(); await new Promise((resolve) => setTimeout(resolve, 1)); export const name = "model"`
    const load = async () => {
      const { name } = await import(`data:text/javascript,${source}`)
      const text = await readFile(import.meta.filename, "utf8")
      return handlerOf(async () => [name, text.slice(4, 12), Math.random(), Date.now()])
    }
    assert.match(String(await resultOf(Layer.unwrap(Effect.promise(load)))), /^model,Threaded,/)
  })

  it("streams from a native pipeline", async () => {
    const handler = Chunks.toLayer(() =>
      Stream.fromAsyncIterable(openPipeline(), String).pipe(Stream.map(String), Stream.orDie)
    )
    const chunks = await resultOf(
      handlerOf(compute),
      Client.use((client) => Stream.runCollect(client.stream(Chunks, 0))),
      {
        node: ({ address }) =>
          Layer.provide(
            CloudNode.layer(RpcGroup.make(Chunks), { listen: address }),
            Threads.layer(import.meta.url, [Chunks], handler)
          )
      }
    )
    assert.strictEqual(
      (chunks as Array<string>).join(""),
      readFileSync(import.meta.filename, "utf8")
    )
  })

  it("ends with its node's crash, and the call is repeated", async () => {
    const counts = { started: 0, finished: 0 }
    const handler = handlerOf(async () => {
      counts.started++
      for (let step = 0; step < 10; step++) await Promise.all([compute(), sleep(200)])
      counts.finished++
      return "done"
    })
    const result = await resultOf(
      handler,
      Client.use((client) => client.call(Work, 0, { timeout: "15 seconds" })),
      {
        faults: [
          {
            kind: "crash",
            node: "n1",
            at: 1_500,
            afterTasks: 1,
            downMs: 100,
            isSilent: false,
            losesDisk: false
          }
        ]
      }
    )
    assert.deepEqual([result, counts], ["done", { started: 4, finished: 2 }])
  })
})

describe("[SIM74] the real order of native results does not change a run", () => {
  type Start = (index: number, done: () => void) => void
  const indexes = [0, 1, 2]

  it.each<[string, (start: Start, note: (index: number) => void) => Effect.Effect<unknown>]>([
    [
      "promises",
      (start, note) =>
        Effect.promise(() =>
          Promise.all(
            indexes.map(async (index) => {
              await new Promise<void>((resolve) => start(index, resolve))
              note(index)
            })
          )
        )
    ],
    [
      "a race",
      (start, note) =>
        Effect.promise(() =>
          Promise.race(
            indexes.map(
              (index) => new Promise<number>((resolve) => start(index, () => resolve(index)))
            )
          ).then(note)
        )
    ],
    [
      "fibers",
      (start, note) =>
        Effect.forEach(
          indexes,
          (index) =>
            Effect.callback<void>((resume) => start(index, () => resume(Effect.void))).pipe(
              Effect.map(() => note(index))
            ),
          { concurrency: "unbounded" }
        )
    ]
  ])("with %s, in concurrent calls", async (_, work) => {
    const runWith = (realOrder: ReadonlyArray<number>) => {
      const handler = Work.toLayer(() => {
        const notes: Array<unknown> = []
        let ended = 0
        // Computes until the earlier ones have ended, so that the order does not depend on the machine.
        const start: Start = (index, done) =>
          nativePbkdf2("a", "b", 1, 8, "sha256", () => {
            if (realOrder[ended] !== index) return start(index, done)
            ended++
            done()
          })
        return Effect.map(
          work(start, (index) => notes.push(index, Math.random())),
          () => notes.join()
        )
      })
      return simulate(handler, Effect.forEach(indexes, callWork, { concurrency: "unbounded" }))
    }
    const first = await runWith([0, 1, 2])
    assert.strictEqual(first.problems, "")
    assert.match(String(first.result), /^[\d.,]+$/)
    assert.deepEqual(await runWith([2, 1, 0]), first)
  })
})

describe("[SIM75] the error names the service and the fix", () => {
  const needsThreads = /Stray: .*The handler of Work awaits native code.*Threads.layer/
  const needsMock = /Stray: the threaded handler of Work .* a mock handler for Work/

  it("for native code that is not threaded", async () => {
    assert.match(await failureOf(handlerOf(() => roundTrip("text"))), needsThreads)
  })

  it("for such code whose result arrives after the call's timeout", async () => {
    assert.match(await failureOf(handlerOf(() => new Promise(() => void compute()))), needsThreads)
  })

  it("for a child process", async () => {
    const handler = handlerOf(() => promisify(execFile)(process.execPath, ["--version"]))
    assert.match(await failureOf(threaded(handler)), needsMock)
  })

  it("for a worker thread that has not answered", async ({ onTestFinished }) => {
    const worker = new Worker("", { eval: true })
    onTestFinished(async () => void (await worker.terminate()))
    const handler = handlerOf(() => {
      worker.postMessage("work", [])
      return once(worker, "message")
    })
    assert.match(await failureOf(threaded(handler)), needsMock)
  })

  it("for an untracked wakeup, even if native work follows", async () => {
    const handler = handlerOf(
      () => new Promise((resolve) => realSetImmediate(() => resolve(compute())))
    )
    assert.match(await failureOf(threaded(handler)), needsMock)
  })
})
