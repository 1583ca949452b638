/**
 * Starts the processes of the examples that kill their nodes, or give them keys, by a script. They stop when the scope
 * closes. An application needs none of this: `distri dev` runs its nodes.
 */
import { Effect, Exit, Latch, Schema, Scope } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { createInterface } from "node:readline"

export class ProcessFailed extends Schema.TaggedError<ProcessFailed>()("ProcessFailed", {
  message: Schema.String,
  status: Schema.NullOr(Schema.Int)
}) {}

export interface Program {
  /** Starts it, with pipes for its input and output. */
  readonly spawn: () => ChildProcess
  readonly onLine?: (line: string, output: "stdout" | "stderr") => void
  /** Default SIGTERM. */
  readonly stopSignal?: NodeJS.Signals
}

/** Longer than a node waits for NATS. */
const lineMax = "1 minute"
/** Longer than a node takes to drain. */
const stopMax = "30 seconds"

export const startOne = Effect.fnUntraced(function* (name: string, program: Program) {
  const child = program.spawn()
  const [hasNewLine, isClosed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const unread: Array<string> = []
  for (const output of ["stdout", "stderr"] as const)
    createInterface(child[output]!).on("line", (line) => {
      program.onLine?.(line, output)
      unread.push(line)
      hasNewLine.openUnsafe()
    })
  child.once("close", () => isClosed.openUnsafe())
  const ended = Effect.map(isClosed.await, () =>
    child.exitCode === null ? "was killed" : `ended with status ${child.exitCode}`
  )
  const endWith = (signal?: NodeJS.Signals) =>
    Effect.andThen(
      Effect.sync(() => child.kill(signal)),
      ended
    )
  const kill = endWith("SIGKILL")
  const stop = Effect.timeoutOrElse(endWith(program.stopSignal), {
    duration: stopMax,
    orElse: () => kill
  })
  yield* Effect.addFinalizer(() => stop)

  const take = Effect.fnUntraced(function* (pattern: RegExp) {
    while (true) {
      const at = unread.findIndex((line) => pattern.test(line))
      if (at >= 0) return unread.splice(at, 1)[0]!
      hasNewLine.closeUnsafe()
      yield* hasNewLine.await
    }
  })
  const giveUp = Effect.fnUntraced(function* (pattern: RegExp) {
    const how = yield* Effect.race(ended, Effect.as(Effect.sleep(lineMax), `ran for ${lineMax}`))
    const message = `${name} ${how} without printing ${pattern}: ${unread.join("\n")}`
    return yield* new ProcessFailed({ message, status: child.exitCode })
  })
  return {
    pid: child.pid!,
    ended,
    kill,
    stop,
    type: (line: string) => Effect.sync(() => void child.stdin!.write(`${line}\n`)),
    /** Waits for an output line that matches, and consumes it. */
    awaitLine: (pattern: RegExp) => Effect.raceFirst(take(pattern), giveUp(pattern))
  }
}, Effect.uninterruptible)

export interface NodeProcess extends Effect.Success<ReturnType<typeof startOne>> {
  readonly address: string
  /** Kills the node with SIGKILL, starts it again, and waits until it is ready. */
  readonly restart: Effect.Effect<NodeProcess, ProcessFailed>
}

/** Starts a node on each address, and waits until each has printed `ready`. Its seeds are the other addresses. */
export const start = Effect.fnUntraced(function* (
  addresses: ReadonlyArray<string>,
  programOf: (address: string, seeds: ReadonlyArray<string>) => Program
) {
  const scope = yield* Scope.fork(yield* Effect.scope, "parallel")
  const startNode = Effect.fnUntraced(function* (
    address: string
  ): Effect.fn.Return<NodeProcess, ProcessFailed> {
    const seeds = addresses.filter((other) => other !== address)
    const node = yield* Scope.provide(startOne(address, programOf(address, seeds)), scope)
    yield* node.awaitLine(/^ready /)
    return { ...node, address, restart: Effect.flatMap(node.kill, () => startNode(address)) }
  })
  return yield* Effect.forEach(addresses, startNode, { concurrency: "unbounded" }).pipe(
    Effect.onError(() => Scope.close(scope, Exit.void))
  )
})

/** The program `node FILE ADDRESS [SEED...]`. */
export const ofFile =
  (file: string) =>
  (address: string, seeds: ReadonlyArray<string>): Program => ({
    spawn: () => spawn(process.execPath, [file, address, ...seeds])
  })
