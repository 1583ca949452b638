/** The command line of the example. See `--help`. */
import { failCommand, run, UserError } from "distri/cli/Program"
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { createHash } from "node:crypto"
import { resolve } from "node:path"
import sharp from "sharp"
import { startCloud } from "./cloud.ts"
import { render, tilesOf } from "./render.ts"
import { countFlag } from "../database/countFlag.ts"

const flags = {
  nodes: countFlag("nodes", "Node processes", 3),
  threads: countFlag("threads", "Threads per node", 1),
  width: countFlag("width", "Width in pixels", 640),
  samples: countFlag("samples", "Rays per pixel", 40),
  out: Flag.String("out").pipe(
    Flag.withDefault("ray-tracing.png"),
    Flag.withDescription("The PNG file to write. Default: ray-tracing.png")
  ),
  faults: Flag.Boolean("faults").pipe(
    Flag.withDefault(false),
    Flag.withDescription("Kills a node in the middle of a tile, and starts another")
  )
}

const { isTTY } = process.stdout
const clearLine = isTTY ? "\r\u001B[K" : ""
const log = (line: string) => void process.stdout.write(`${clearLine}${line}\n`)

const showProgress = (done: number, total: number) => {
  const text = `${done} of ${total} tiles`
  const bar = "█".repeat(Math.floor((40 * done) / total)).padEnd(40, "░")
  if (isTTY) process.stdout.write(`${clearLine}${bar} ${text}`)
  else if (done % Math.ceil(total / 10) === 0 || done === total) log(text)
}

const command = Command.make("ray-tracing", flags, ({ out, samples, width, ...options }) =>
  Effect.gen(function* () {
    if (options.faults && options.nodes < 2)
      return yield* failCommand("--faults needs --nodes 2 or more")
    const height = Math.ceil((width * 9) / 16)
    const picture = { width, height, samples }
    const tiles = tilesOf(picture)
    const { client } = yield* startCloud(options, log)

    const renderedBy: Array<string> = []
    const pixels = yield* render(picture, tiles, (node) => {
      renderedBy.push(node)
      showProgress(renderedBy.length, tiles.length)
    }).pipe(Effect.provide(client))

    yield* Effect.tryPromise({
      try: () =>
        sharp(pixels, { raw: { width, height, channels: 3 } })
          .png()
          .toFile(out),
      catch: (error) => new UserError({ issue: `cannot write ${out}: ${error}` })
    })
    for (const node of new Set(renderedBy.toSorted()))
      log(`${node}: ${renderedBy.filter((each) => each === node).length} tiles`)
    log(`SHA-256 of the pixels: ${createHash("sha256").update(pixels).digest("hex")}`)
    log(resolve(out))
  }).pipe(Effect.scoped)
)

run(command.pipe(Command.withDescription("Ray-traces a picture on the threads of several nodes")))
