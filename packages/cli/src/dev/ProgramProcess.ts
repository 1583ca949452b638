/**
 * One process of the user's program under `distri dev`. The process preloads `agent.ts`, which reports the
 * version (inode, mtime and size) of each imported file over IPC, and blocks ports on request.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { type ChildProcess, spawn } from "node:child_process"
import { extname } from "node:path"
import { createInterface } from "node:readline"
import { pathToFileURL } from "node:url"
import { stripVTControlCharacters } from "node:util"
import { versionOf } from "./fileVersion.ts"

const agentUrl = new URL(`agent${extname(import.meta.url)}`, import.meta.url).href

/** The agent reports no imports from `node_modules`. Instead, these files show that packages have changed. */
const manifests = ["package.json", "node_modules/.package-lock.json", "node_modules/.modules.yaml"]
/** Libraries such as dotenv read these by default. The agent reports those of `process.loadEnvFile`. */
const envFiles = [".env", ".env.local"]
const outputLinesMax = 30

interface Message {
  readonly file?: string
  readonly version: string
  readonly ready?: string
  readonly serves?: boolean
}

export class ProgramProcess {
  readonly #child: ChildProcess
  readonly #versionByFile = new Map(
    [...manifests, ...envFiles].map((file) => [file, versionOf(file)])
  )
  readonly #exit = Deferred.makeUnsafe<number | string>()
  readonly #ready = Deferred.makeUnsafe<string>()
  readonly #lastLines: Array<string> = []

  /** The exit status, the signal that ended the process, or the error message if it could not be spawned. */
  readonly exited = Deferred.await(this.#exit)
  /** What a gateway reports when it listens, which is its URL, or the page's builder after its first build. */
  readonly ready = Deferred.await(this.#ready)
  /** Whether the program has imported `distri/serve`, and so has a gateway. */
  serves = false

  constructor(
    args: ReadonlyArray<string>,
    env: NodeJS.ProcessEnv = {},
    onLine?: (line: string) => void
  ) {
    const child = spawn(process.execPath, ["--import", agentUrl, ...args], {
      env: { ...process.env, ...env },
      stdio: ["ignore", "pipe", "pipe", "ipc"]
    })
    this.#child = child
    const end = (status: number | string) => Deferred.doneUnsafe(this.#exit, Effect.succeed(status))
    // The program can send messages of its own on the same channel.
    child.on("message", (message: Message | null) => {
      if (message?.file) this.#versionByFile.set(message.file, message.version)
      if (message?.ready) Deferred.doneUnsafe(this.#ready, Effect.succeed(message.ready))
      this.serves ||= message?.serves === true
    })
    child.on("error", ({ message }) => end(message))
    child.on("close", (status, signal) => end(status ?? signal!))
    // "close" waits for the output to end, and a process that the program has started may keep it open.
    child.on("exit", (status, signal) => setTimeout(end, 2000, status ?? signal!).unref())
    for (const input of [child.stdout!, child.stderr!])
      createInterface({ input }).on("line", (line) => {
        onLine?.(line)
        // `output` omits Node.js's internal stack frames, and the version that it prints after a crash.
        if (/^\s+at .*node:internal|^Node\.js v/.test(line)) return
        if (this.#lastLines.push(line.slice(0, 1000)) > outputLinesMax) this.#lastLines.shift()
      })
  }

  /** Parses and links `main` with all its imports, and exits before any of them runs. */
  static compile(main: string): ProgramProcess {
    const exit = `import "data:text/javascript,process.exit()"`
    return new ProgramProcess([
      "--input-type=module",
      "--eval",
      `${exit}; import ${JSON.stringify(pathToFileURL(main))}`
    ])
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  /** The last lines that the process has printed. */
  get output(): string {
    return stripVTControlCharacters(this.#lastLines.join("\n")).trim()
  }

  /** A file that has changed since the process loaded it. */
  changedFile(): string | undefined {
    for (const [file, version] of this.#versionByFile) if (versionOf(file) !== version) return file
    return undefined
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  /** Cuts outgoing connections to `ports`, until the next call. Has no effect if the process has exited. */
  blockPorts(ports: ReadonlyArray<number>): void {
    this.#child.send(ports, () => {})
  }

  /**
   * Sends SIGTERM, on which a node drains, and SIGKILL if the process still runs after `graceMs`. On Windows
   * any signal kills at once, so there the agent raises it inside the process (CM9).
   */
  stop(graceMs: number, platform = process.platform): Effect.Effect<unknown> {
    const terminate = () =>
      platform === "win32" ? this.#child.send("SIGTERM", () => {}) : this.signal("SIGTERM")
    const endWith = (send: () => unknown) => Effect.andThen(Effect.sync(send), this.exited)
    return Effect.timeoutOrElse(endWith(terminate), {
      duration: graceMs,
      orElse: () => endWith(() => this.signal("SIGKILL"))
    })
  }
}
