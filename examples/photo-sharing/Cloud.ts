/** Starts the processes of the example: three nodes with a new key, in a temporary folder. */
import { failCommand } from "distri/cli/Program"
import { samplePicture } from "distri/image"
import { Invite, KeyFile } from "distri/node"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Latch from "effect/Latch"
import * as Scope from "effect/Scope"
import { type ChildProcess, spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { join } from "node:path"
import { createInterface } from "node:readline"

/** Spawns Node.js, locally or (in tests) in a network namespace. */
export type Machine = (
  args: ReadonlyArray<string>,
  options: { readonly cwd: string; readonly env: Record<string, string> }
) => ChildProcess

export const thisMachine: Machine = (args, { cwd, env }) =>
  spawn(process.execPath, args, { cwd, env: { ...process.env, ...env } })

/** Runs a file of this example until the scope closes. */
export const start = Effect.fnUntraced(function* (
  machine: Machine,
  [file = "", ...args]: ReadonlyArray<string>,
  options: Parameters<Machine>[1]
) {
  const child = machine([join(import.meta.dirname, file), ...args], options)
  const [hasNewLine, ended] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const unread: Array<string> = []
  for (const input of [child.stdout!, child.stderr!])
    createInterface({ input }).on("line", (line) => {
      unread.push(line)
      hasNewLine.openUnsafe()
    })
  child.once("close", () => ended.openUnsafe())
  const stop = Effect.andThen(
    Effect.sync(() => child.kill()),
    ended.await
  )
  yield* Effect.addFinalizer(() => stop)

  const take = Effect.fnUntraced(function* (pattern: RegExp) {
    while (true) {
      const at = unread.findIndex((line) => pattern.test(line))
      if (at >= 0) return unread.splice(at, 1)[0]!
      hasNewLine.closeUnsafe()
      yield* hasNewLine.await
    }
  })
  const failed = (pattern: RegExp) =>
    Effect.andThen(Effect.timeoutOption(ended.await, "1 minute"), () =>
      failCommand(`${file} did not print ${pattern}; its output was:\n${unread.join("\n")}`)
    )
  return {
    stop,
    type: (line: string) => Effect.sync(() => void child.stdin!.write(`${line}\n`)),
    /** Waits for an output line that matches, and consumes it. */
    awaitLine: (pattern: RegExp) => Effect.raceFirst(take(pattern), failed(pattern))
  }
})

/** Starts a node on each machine. The returned folder contains the photograph `lake.jpg`. */
export const startCloud = Effect.fnUntraced(function* (
  machines: ReadonlyArray<readonly [address: string, Machine]>
) {
  const fs = yield* FileSystem.FileSystem
  const folder = yield* fs.makeTempDirectoryScoped({ prefix: "photos-" })
  const photo = yield* samplePicture
  yield* fs.writeFile(join(folder, "lake.jpg"), photo)
  const secret = randomBytes(32).toString("base64")
  const key = (yield* KeyFile.read(secret, "the example")) as KeyFile.CloudKey
  const nodes = machines.map(([address]) => address)
  const startNode = ([address, machine]: (typeof machines)[number], at: number) => {
    const env = {
      DISTRI_KEY: secret,
      DISTRI_NODES: nodes.join(),
      DISTRI_SELF: address,
      DISTRI_DATA: `node-${at}`
    }
    return Effect.flatMap(start(machine, ["node.ts"], { cwd: folder, env }), ({ awaitLine }) =>
      awaitLine(/^ready/)
    )
  }
  yield* Effect.forEach(machines, startNode, { concurrency: "unbounded" }).pipe(
    Scope.provide(yield* Scope.fork(yield* Effect.scope, "parallel"))
  )
  return { folder, photo, nodes, invite: (name: string) => Invite.make(name, key, { nodes }) }
})

export type Cloud = Effect.Success<ReturnType<typeof startCloud>>
