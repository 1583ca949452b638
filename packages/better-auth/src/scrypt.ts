/**
 * Computes better-auth's hashes of passwords on threads of their own (FA25).
 *
 * A hash takes a core for about 100 ms. better-auth computes it in the pool of libuv, where the log's disk waits
 * behind it, and at the priority of the thread that serves calls and heartbeats. On Linux, these threads take
 * only what that one leaves, unless a hash would starve.
 */
import * as Stock from "better-auth/crypto"
import * as Effect from "effect/Effect"
import { randomBytes, timingSafeEqual } from "node:crypto"
import { once } from "node:events"
import { Worker } from "node:worker_threads"
import * as Fiber from "effect/Fiber"

/**
 * A text, because a bundle has no file to start. Only Linux has a priority for each thread, and only it has that path.
 * The parameters are better-auth's.
 */
const program = `
const load = process.getBuiltinModule
const { parentPort, workerData: niceness } = load("node:worker_threads")
try {
  const thread = Number(load("node:fs").readlinkSync("/proc/thread-self").split("/").pop())
  load("node:os").setPriority(thread, Math.min(19, load("node:os").getPriority(thread) + niceness))
} catch {}
const cost = { N: 16384, r: 16, p: 1, maxmem: 64 * 1024 * 1024 }
parentPort.on("message", ([password, salt]) =>
  parentPort.postMessage(load("node:crypto").scryptSync(password, salt, 64, cost).toString("hex"))
)`

const form = /^([^:]+):([\da-f]{128})$/

const makePool = Effect.fnUntraced(function* (niceness: number) {
  const idle: Array<Worker> = []
  let isClosed = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const worker of idle.splice(0)) void worker.terminate()
    })
  )

  return ([password, salt]: readonly [string, string]) =>
    Effect.promise(async (): Promise<string> => {
      const worker =
        idle.pop() ??
        new Worker(program, { eval: true, execArgv: [], env: {}, workerData: niceness })
      worker.ref()
      worker.postMessage([password.normalize("NFKC"), salt], [])
      const [key] = await once(worker, "message")
      worker.unref()
      if (isClosed) void worker.terminate()
      else idle.push(worker)
      return key
    })
})

/** Starts a thread for each hash that is computed at the same time, so the caller has to limit those. */
export const make = Effect.gen(function* () {
  const compute = withoutStarvation(yield* makePool(15), yield* makePool(0))
  const keyOf = (password: string, salt: string) => Effect.runPromise(compute([password, salt]))

  // Where no thread can start, as under Node's permission model, better-auth does it in its own way.
  return {
    hash: (password: string) => {
      const salt = randomBytes(16).toString("hex")
      return keyOf(password, salt).then(
        (key) => `${salt}:${key}`,
        () => Stock.hashPassword(password)
      )
    },
    verify: (attempt: { readonly hash: string; readonly password: string }) => {
      const [, salt, stored] = form.exec(attempt.hash) ?? []
      if (salt === undefined) return Stock.verifyPassword(attempt)
      return keyOf(attempt.password, salt).then(
        (key) => timingSafeEqual(Buffer.from(key), Buffer.from(stored!)),
        () => Stock.verifyPassword(attempt)
      )
    }
  }
})

/** About twenty times the duration of a hash, so repeated work takes little from the main thread. */
const waitMax = "2 seconds"

/**
 * Bounds the wait for work at a low priority, which gets almost no CPU time on a busy host (FA25).
 *
 * Runs `atLowPriority`. If that takes too long, repeats the work `atNormalPriority`.
 */
export const withoutStarvation = <Input, A>(
  atLowPriority: (input: Input) => Effect.Effect<A>,
  atNormalPriority: (input: Input) => Effect.Effect<A>
) => {
  let starved: Fiber.Fiber<A> | undefined
  const attempt = Effect.fnUntraced(function* (input: Input) {
    // A running hash cannot be stopped. Starting others beside it would pile up threads.
    if (starved !== undefined) yield* Fiber.await(starved)
    const fiber = yield* Effect.forkDetach(atLowPriority(input))
    return yield* Effect.onInterrupt(Fiber.join(fiber), () => Effect.sync(() => (starved = fiber)))
  })
  return (input: Input): Effect.Effect<A> =>
    Effect.timeoutOrElse(attempt(input), {
      duration: waitMax,
      orElse: () => atNormalPriority(input)
    })
}
