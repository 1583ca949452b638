/** The terminal UI: a prompt, output lines above the prompt, and pictures drawn with characters. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { createInterface } from "node:readline"
import sharp from "sharp"

const { stdin, stdout } = process
const clearLine = "\r\u001B[K"

export class Screen extends Context.Service<
  Screen,
  {
    /** The lines that the user types. */
    readonly lines: (prompt: string) => Stream.Stream<string>
    readonly say: (text: string) => Effect.Effect<void>
    /** Shown until the next `say`. */
    readonly progress: (text: string) => void
  }
>()("photo-sharing/Screen") {
  static readonly layer = Layer.effect(
    Screen,
    Effect.gen(function* () {
      const reader = createInterface({ input: stdin, output: stdout, prompt: "" })
      const typed = reader[Symbol.asyncIterator]()
      let isPrompting = stdout.isTTY
      reader.on("close", () => (isPrompting = false))
      reader.on("SIGINT", () => process.kill(process.pid, "SIGINT"))
      yield* Effect.addFinalizer(() => Effect.sync(() => reader.close()))
      const prompt = () => void (isPrompting && reader.prompt(true))
      return Screen.of({
        lines: (text) => {
          reader.setPrompt(text)
          prompt()
          return Stream.orDie(Stream.fromAsyncIterable(typed, String))
        },
        say: (text) =>
          Effect.sync(() => {
            stdout.write(`${stdout.isTTY ? clearLine : ""}${text}\n`)
            prompt()
          }),
        progress: (text) => void (stdout.isTTY && stdout.write(clearLine + text))
      })
    })
  )
}

/** Draws two pixels per character. Returns "" if the bytes are not a picture or stdout is not a terminal. */
export const draw = (bytes: Uint8Array): Effect.Effect<string> =>
  Effect.tryPromise(async () => {
    if (!stdout.isTTY) return ""
    const small = sharp(bytes)
      .autoOrient()
      .resize(Math.min(stdout.columns, 48), 32, { fit: "inside" })
    const { data, info } = await small
      .flatten()
      .toColourspace("srgb")
      .raw()
      .toBuffer({ resolveWithObject: true })
    const colour = (x: number, y: number) =>
      data
        .subarray(3 * (y * info.width + x))
        .subarray(0, 3)
        .join(";")
    let text = ""
    for (let y = 0; y + 1 < info.height; y += 2) {
      for (let x = 0; x < info.width; x++)
        text += `\u001B[38;2;${colour(x, y)};48;2;${colour(x, y + 1)}m▀`
      text += "\u001B[0m\n"
    }
    return text
  }).pipe(Effect.orElseSucceed(() => ""))
