/** Starts the processes of the example: three nodes with a new key, in a temporary folder. */
import { samplePicture } from "distri/image"
import { Invite, KeyFile } from "distri/node"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import { type ChildProcess, spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { join } from "node:path"
import * as Processes from "../database/Processes.ts"

/** Spawns Node.js, locally or (in tests) in a network namespace. */
export type Machine = (
  args: ReadonlyArray<string>,
  options: { readonly cwd: string; readonly env: Record<string, string> }
) => ChildProcess

export const thisMachine: Machine = (args, { cwd, env }) =>
  spawn(process.execPath, args, { cwd, env: { ...process.env, ...env } })

/** Runs a file of this example until the scope closes. */
export const start = (
  machine: Machine,
  [file = "", ...args]: ReadonlyArray<string>,
  options: Parameters<Machine>[1]
) =>
  Processes.startOne(file, {
    spawn: () => machine([join(import.meta.dirname, file), ...args], options)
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
  yield* Processes.start(nodes, (address) => {
    const at = nodes.indexOf(address)
    const [, machine] = machines[at]!
    const env = {
      DISTRI_KEY: secret,
      DISTRI_NODES: nodes.join(),
      DISTRI_SELF: address,
      DISTRI_DATA: `node-${at}`
    }
    return { spawn: () => machine([join(import.meta.dirname, "node.ts")], { cwd: folder, env }) }
  })
  return { folder, photo, nodes, invite: (name: string) => Invite.make(name, key, { nodes }) }
})

export type Cloud = Effect.Success<ReturnType<typeof startCloud>>
