/** Runs the command `distri`, and the nodes that it talks to, in the process of the test. */
import { assert } from "@effect/vitest"
import { CloudNode, type CloudNodeOptions, Service } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Console from "effect/Console"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Console as NodeConsole } from "node:console"
import { Readable, Writable } from "node:stream"
import { load } from "../src/Distri.ts"
import * as Program from "../src/terminal/Program.ts"

export const distri = await load()

interface Options {
  readonly stdin?: string | Uint8Array
  readonly isTTY?: boolean
  /** What the operator types. All three streams are then a terminal. */
  readonly typed?: string
  /** Default: `distri`, with all subcommands. */
  readonly command?: typeof distri
}

/** Runs `distri LINE`. Spaces separate the arguments. */
export const run = Effect.fnUntraced(function* (
  line: string,
  { command = distri, typed, isTTY = typed !== undefined, stdin = typed ?? "" }: Options = {}
) {
  const [out, err]: [Array<Buffer>, Array<Buffer>] = [[], []]
  const into = (pieces: Array<Buffer>) =>
    Object.assign(new Writable({ write: (piece, _, done) => done(void pieces.push(piece)) }), {
      isTTY
    })
  const streams = {
    stdin: Object.assign(Readable.from([Buffer.from(stdin)]), { isTTY: typed !== undefined }),
    stdout: into(out),
    stderr: into(err)
  }
  const ok = yield* Program.main(command, line.split(" ")).pipe(
    Effect.provideService(Program.StandardStreams, streams),
    Effect.provideService(Console.Console, new NodeConsole(streams.stdout, streams.stderr)),
    Effect.isSuccess
  )
  const bytes = Buffer.concat(out)
  // A busy machine adds lines of progress.
  const stderr = String(Buffer.concat(err)).replaceAll(
    /(?<=^|\n)(\w+ing: \d|\{"progress").*\n/g,
    ""
  )
  return { ok, bytes, stdout: String(bytes).trimEnd(), stderr: stderr.trimEnd() }
})

/** Runs commands with `flags`, and asserts whether they succeed. */
export const commands = (flags = "") => {
  const expecting = (ok: boolean) => (line: string, options?: Options) =>
    Effect.map(run(`${line} ${flags}`.trim(), options), (result) => {
      assert.strictEqual(result.ok, ok, `${line}: ${result.stdout}${result.stderr}`)
      return result
    })
  const succeed = expecting(true)
  return {
    succeed,
    fail: expecting(false),
    text: (line: string, options?: Options) =>
      Effect.map(succeed(line, options), ({ stdout }) => stdout),
    json: (line: string, options?: Options) =>
      Effect.map(succeed(`${line} --json`, options), ({ stdout }) =>
        stdout
          .split("\n")
          .filter(Boolean)
          .map((one) => JSON.parse(one))
      ),
    error: (line: string, options?: Options) =>
      Effect.map(expecting(false)(line, options), ({ stderr }) => stderr)
  }
}

const Services = RpcGroup.make(
  Service.make("Echo", { payload: Schema.Uint8Array, success: Schema.Uint8Array }),
  Service.make("Count", { payload: Schema.Int, success: Schema.Int, stream: true }),
  Service.make("Sum", { payload: Service.input(Schema.Int), success: Schema.Int })
)

const Handlers = Services.toLayer({
  Echo: (bytes) => Effect.succeed(bytes),
  Count: (to) => Stream.range(1, to),
  Sum: (numbers) => Stream.runSum(numbers)
})

/** Starts a node, and returns it with the commands for its cloud. */
export const startNode = (
  options: Partial<CloudNodeOptions> = {},
  layers: Layer.Layer<never> = Layer.empty
) =>
  CloudNode.layer(Services, {
    listen: "127.0.0.1:0",
    name: "alpha",
    leaveOnStop: false,
    drainTimeout: 0,
    // The test shares the node's thread. On a busy machine, the node would reject a command for that delay.
    limits: { eventLoopMaxMs: 60_000 },
    log: { segmentBytes: 65_536 },
    ...options
  }).pipe(
    Layer.provide([Handlers, layers, DistriNode.layer, Logger.layer([])]),
    Layer.build,
    Effect.map((context) => {
      const node = Context.get(context, CloudNode)
      return { ...node, ...commands(`--address ${node.address}`), context }
    })
  )
