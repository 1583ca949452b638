/** Runs a program on three real processes with disks, and starts each again when it ends. */
import { CloudNode, type CloudNodeOptions, Load } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Console, Effect, Exit, Latch, Layer } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { flushCompileCache } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as FreePorts from "../../harness/FreePorts.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"

/** The main function of a supervised process. `settings` are those given to `start` or `deploy`. */
export const runNode = <Settings, E>(
  layer: (
    node: CloudNodeOptions,
    settings: Settings
  ) => Layer.Layer<CloudNode, E, Layer.Success<typeof DistriNode.layer>>
) => {
  const [node, settings] = JSON.parse(process.argv[2]!) as [CloudNodeOptions, Settings]
  const program = Effect.gen(function* () {
    // Shortens the next start. Node.js would write its cache only on a normal exit.
    flushCompileCache()
    process.send!("ready")
    return yield* (yield* CloudNode).halted
  })
  process.once("disconnect", () => process.exit(1)).channel!.unref()
  DistriNode.runMain(
    Effect.provide(
      program,
      layer(node, settings).pipe(Layer.provide(Load.layerNoop), Layer.provide(DistriNode.layer))
    )
  )
}

/** The folder stays if the check fails, because it has the nodes' logs. */
const makeFolder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "distri-check-"))),
  (folder, exit) =>
    Exit.isSuccess(exit)
      ? Effect.sync(() => rmSync(folder, { recursive: true }))
      : Console.error(`the logs of the nodes are in ${folder}`)
)

/**
 * Starts `file`, which calls `runNode`, and waits until all nodes are ready. After a process has ended, its node stays
 * down until `whileDown` returns.
 */
export const start = Effect.fnUntraced(function* <Settings>(
  file: string,
  first: Settings,
  whileDown: Effect.Effect<void> = Effect.void
) {
  const folder = yield* makeFolder
  const seeds = yield* FreePorts.find(3)
  const nodes = seeds.map((listen, index) => ({
    options: { listen, seeds, data: join(folder, String(index)) },
    settings: first,
    isReady: Latch.makeUnsafe(),
    endedPids: [] as Array<number>,
    stop: Effect.void
  }))
  /** A node is down from the end of its process until the next one is ready. */
  const counts = { crashes: 0, downMax: 0 }
  /** The ids of the processes that have ended, and whose node has been ready since. */
  const replacedPids: Array<number> = []
  const environment = {
    NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] ?? join(folder, "cache")
  }

  const runOnce = Effect.fnUntraced(function* (node: (typeof nodes)[number]) {
    const { ended, pid, signal } = yield* ProgramProcess.start({
      file,
      args: [JSON.stringify([node.options, node.settings])],
      logFile: `${node.options.data}.log`,
      environment,
      onMessage: () => {
        replacedPids.push(...node.endedPids.splice(0))
        node.isReady.openUnsafe()
      }
    })
    node.stop = signal("SIGTERM")
    if ((yield* ended) !== "status 0") counts.crashes++
    node.isReady.closeUnsafe()
    const down = nodes.filter(({ isReady }) => !isReady.isOpen()).length
    counts.downMax = Math.max(counts.downMax, down)
    node.endedPids.push(pid)
    yield* whileDown
  }, Effect.scoped)

  for (const node of nodes) yield* Effect.forkScoped(Effect.forever(runOnce(node)))
  for (const { isReady } of nodes) yield* isReady.await

  /** Replaces one node after the other. Each stops by SIGTERM, once the one before it is ready. */
  const deploy = Effect.fnUntraced(function* (settings: Settings) {
    for (const node of nodes) {
      yield* node.isReady.await
      node.settings = settings
      yield* Effect.all([node.isReady.close, node.stop, node.isReady.await])
    }
  })
  return { seeds, counts, deploy, replacedPids }
})
