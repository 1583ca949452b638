/** Runs the command `distri` beside nodes of this process. */
import { assert, it } from "@effect/vitest"
import { CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { execFile } from "node:child_process"
import * as path from "node:path"

const bin = path.resolve(import.meta.dirname, "../src/bin.ts")

const start = (name: string, seeds: ReadonlyArray<string>) =>
  CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0", name, seeds, leaveOnStop: false }).pipe(
    Layer.provide(DistriNode.layer),
    Layer.build,
    Effect.map(Context.get(CloudNode))
  )

/** What it prints, without the end of the line. */
const distri = (DISTRI_NODES: string, ...args: ReadonlyArray<string>) =>
  Effect.callback<{ readonly stdout: string; readonly stderr: string }>((resume) => {
    const { DISTRI_KEY: _, ...env } = process.env
    const options = { env: { ...env, DISTRI_NODES } }
    execFile(process.execPath, [bin, ...args], options, (_, stdout, stderr) =>
      resume(Effect.succeed({ stdout: stdout.trimEnd(), stderr: stderr.trimEnd() }))
    )
  })

it.live("distri refuse says when no node of that name is connected", () =>
  Effect.gen(function* () {
    const { address } = yield* start("a", [])
    yield* start("b", [address])
    assert.deepStrictEqual(yield* distri(address, "refuse", "node/bb"), {
      stdout: 'node/bb is refused, until "distri allow node/bb"',
      stderr: "node/bb is not connected; connected are node/a, node/b"
    })
    assert.deepStrictEqual(yield* distri(address, "refuse", "node/b"), {
      stdout: 'node/b is refused, until "distri allow node/b"',
      stderr: ""
    })
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
)
