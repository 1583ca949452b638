/**
 * One process of the user's program under `distri dev`. The process preloads `agent.ts`, which reports the
 * version (inode, mtime and size) of each imported file over IPC, and carries out commands.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import { type ChildProcess, spawn } from "node:child_process"
import { extname } from "node:path"
import { createInterface } from "node:readline"
import { stripVTControlCharacters } from "node:util"
import { versionOf } from "./fileVersion.ts"
import type { Command, Message, Reply } from "./messages.ts"

const agentUrl = new URL(`agent${extname(import.meta.url)}`, import.meta.url).href

/** The agent reports no imports from `node_modules`. Instead, these files show that packages have changed. */
export const manifests = [
  "package.json",
  "node_modules/.package-lock.json",
  "node_modules/.modules.yaml"
]
/** Libraries such as dotenv read these by default. The agent reports those of `process.loadEnvFile`. */
const envFiles = [".env", ".env.local"]
const outputLinesMax = 30
/** The default takes much more memory in each process. */
const youngGeneration = "--max-semi-space-size=16"

/** A reply of the agent, or else the status with which its process has ended. */
export interface Answer extends Reply {
  readonly status?: number | string
}

export class ProgramProcess {
  readonly #child: ChildProcess
  readonly #versionByFile = new Map(
    [...manifests, ...envFiles].map((file) => [file, versionOf(file)])
  )
  readonly #exit = Deferred.makeUnsafe<number | string>()
  /** The files that the process can import again. */
  readonly #ownFiles = new Set<string>()
  readonly #replies = Effect.runSync(Queue.unbounded<Reply>())
  readonly #lastLines: Array<string> = []

  /** The exit status, the signal that ended the process, or the error message if it could not be spawned. */
  readonly exited = Deferred.await(this.#exit)
  /** The next reply. */
  readonly answer: Effect.Effect<Answer> = Effect.raceFirst(
    Queue.take(this.#replies),
    Effect.map(this.exited, (status) => ({ status }))
  )
  /** Whether the program has imported `distri/serve`, and so has a gateway. */
  serves = false
  /** Why the process can take no other program. */
  obstacle: string | undefined

  /** With `isHost`, the process compiles the program in `args`, replies, and waits for commands. */
  constructor(
    args: ReadonlyArray<string>,
    env: NodeJS.ProcessEnv = {},
    onLine?: (line: string) => void,
    { isHost = false } = {}
  ) {
    const agent = isHost ? `${agentUrl}?host` : agentUrl
    const child = spawn(process.execPath, [youngGeneration, "--import", agent, ...args], {
      env: { ...process.env, ...env },
      stdio: ["ignore", "pipe", "pipe", "ipc"]
    })
    this.#child = child
    const end = (status: number | string) => Deferred.doneUnsafe(this.#exit, Effect.succeed(status))
    // The program can send messages of its own on the same channel.
    child.on("message", (message: Message | null) => this.#receive(message ?? {}))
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

  #receive({ file, isOwn, reply, serves, version }: Message) {
    if (file && version) {
      this.#versionByFile.set(file, version)
      if (isOwn) this.#ownFiles.add(file)
      else this.#ownFiles.delete(file)
    }
    this.serves ||= serves === true
    this.obstacle ??= reply?.obstacle
    if (reply) Queue.offerUnsafe(this.#replies, reply)
  }

  ask(command: Command): Effect.Effect<Answer> {
    return Effect.suspend(() => {
      // The process reports each file again when it reads it. The program may have dropped the others.
      if (command === "load")
        for (const file of this.#ownFiles) this.#versionByFile.set(file, versionOf(file))
      this.#child.send({ command }, () => {})
      return this.answer
    })
  }

  get isAlive(): boolean {
    return !Deferred.isDoneUnsafe(this.#exit)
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

  /** Whether the process can load the program as it is now. */
  canReload(): boolean {
    if (!this.isAlive || !this.serves || this.obstacle !== undefined) return false
    return Array.from(this.#versionByFile).every(
      ([file, version]) => this.#ownFiles.has(file) || versionOf(file) === version
    )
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
