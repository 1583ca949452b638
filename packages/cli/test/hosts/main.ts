/** Injects machine-level faults into a cloud on several machines: `pnpm check hosts`. See `--help`. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import * as fs from "node:fs"
import * as path from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as Hosts from "../../../harness/Hosts.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import type { Outcome } from "./load.ts"

const help = `Runs a cloud on three machines, each a network namespace, and does to it what happens to machines,
while a client on a fourth one writes and calls all the time.

  pnpm check hosts [STEP ...]

  move     one machine after the other gets another address, and then all at once
  key      the cloud key is replaced, with a restart of each node after each change
  refuse   a client is refused under load, and then a node
  kill     a machine loses its network, and its node is killed

Default: all of them. Judged: all that was acknowledged is there, and no call of the client fails, but for
the moment in which all machines get another address. It needs root, and ip of iproute2. The status is 0 when all of it held.
`

const names = ["a", "b", "c"]
const nodes = names.map((name) => `${name}:7400`)
const variables = { DISTRI_NODES: nodes.join(","), DISTRI_KEY: "cloud.key", DISTRI_DATA: "data" }
const file = (name: string) => path.join(import.meta.dirname, name)
const distri = path.resolve(import.meta.dirname, "../../src/bin.ts")
const say = (line: string) => void process.stdout.write(`${line}\n`)

/** A new line for a key file. */
const secret = () => `${randomBytes(32).toString("base64")}\n`

class Cloud {
  readonly #network: Hosts.Network
  readonly #root: string
  readonly #running: Array<Hosts.Running> = []
  readonly #addresses = new Map(names.map((name, at) => [name, `10.0.0.${at + 1}`]))

  #moves = 0

  constructor(network: Hosts.Network, root: string) {
    this.#network = network
    this.#root = root
    network.name(Object.fromEntries(this.#addresses))
    for (const folder of [...names, "client"]) fs.mkdirSync(path.join(root, folder))
  }

  get client(): Hosts.Host {
    return this.#network.hosts[names.length]!
  }

  host(at: number): Hosts.Host {
    return this.#network.hosts[at]!
  }

  /** The cloud key of all machines. */
  setKey(text: string): void {
    for (const folder of [...names, "client"])
      fs.writeFileSync(path.join(this.#root, folder, "cloud.key"), text, { mode: 0o600 })
  }

  start(at: number): void {
    const cwd = path.join(this.#root, names[at]!)
    this.#running[at] = this.host(at).node([file("node.ts")], { cwd, env: variables })
  }

  async stop(at: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.#running[at]!.process.kill(signal)
    const { stderr } = await this.#running[at]!.ended
    if (stderr !== "") say(stderr)
  }

  /** Runs the command `distri` on the machine of the client. */
  distri(...args: ReadonlyArray<string>): Promise<Hosts.Ended> {
    const cwd = path.join(this.#root, "client")
    return this.client.node([distri, ...args], { cwd, env: variables }).ended
  }

  /** Waits until these nodes serve. */
  async ready(which: ReadonlyArray<string> = nodes): Promise<void> {
    for (const node of which) while ((await this.distri("ready", node)).status !== 0);
  }

  async restartAll(): Promise<void> {
    for (const at of names.keys()) {
      await this.stop(at)
      this.start(at)
      await this.ready()
    }
  }

  /** Changes the machine's address, and updates the host names on all machines. */
  move(at: number): void {
    const next = `10.0.0.${10 + this.#moves++}`
    this.host(at).move(next)
    this.#addresses.set(names[at]!, next)
    this.#network.name(Object.fromEntries(this.#addresses))
  }

  /** A client with a new key of its own, under load. */
  async load(name: string): Promise<Load> {
    const cwd = path.join(this.#root, "client")
    const key = await this.distri("client", name)
    fs.writeFileSync(path.join(cwd, `${name}.key`), key.stdout, { mode: 0o600 })
    const env = { ...variables, DISTRI_KEY: `${name}.key` }
    const running = this.client.node([file("load.ts")], { cwd, env })
    await Promise.race([once(running.process.stdout!, "data"), running.ended])
    return new Load(name, running)
  }
}

class Load {
  readonly name: string
  readonly running: Hosts.Running

  constructor(name: string, running: Hosts.Running) {
    this.name = name
    this.running = running
  }

  /** Stops the client. Returns `undefined` if it had exited early. */
  async outcome(): Promise<Outcome | undefined> {
    this.running.process.stdin!.end()
    const { stderr, stdout } = await this.running.ended
    const last = stdout.trimEnd().split("\n").at(-1)!
    if (last.startsWith("{")) return JSON.parse(last)
    say(`  client ${this.name} ended before its time: ${stderr}${stdout}`)
    return undefined
  }

  /** Stops the client. Returns whether all checks passed. */
  async end(calls?: "calls may fail"): Promise<boolean> {
    const outcome = await this.outcome()
    if (outcome === undefined) return false
    const { calls: done, failed, longestMs, lost, written } = outcome
    say(
      `  client ${this.name}: ${done} calls, ${failed.length} failed; ${written} written, ${lost.length} lost; the longest took ${Math.round(longestMs)} ms`
    )
    for (const message of new Set(failed)) say(`    ${message}`)
    return lost.length === 0 && (failed.length === 0 || calls !== undefined)
  }
}

const steps = {
  move: async (cloud: Cloud) => {
    const one = await cloud.load("one")
    for (const at of names.keys()) {
      cloud.move(at)
      await cloud.ready()
      // A client may take this long to drop its connection to the old address (CL26).
      await sleep(16_000)
      say(`  ${names[at]} has another address`)
    }
    const wasRight = await one.end()
    const all = await cloud.load("all")
    await sleep(1000)
    for (const at of names.keys()) cloud.move(at)
    await cloud.ready()
    say("  all have other addresses")
    await sleep(20_000)
    // For a moment no node reaches another one, which may be longer than a call waits.
    return (await all.end("calls may fail")) && wasRight
  },

  key: async (cloud: Cloud, old: string) => {
    const next = secret()
    const before = await cloud.load("before")
    cloud.setKey(old + next)
    await cloud.restartAll()
    say("  the new key is the second line everywhere")
    cloud.setKey(next + old)
    await cloud.restartAll()
    say("  the new key is the first line everywhere")
    const after = await cloud.load("after")
    const wasRight = await before.end()
    cloud.setKey(next)
    await cloud.restartAll()
    say("  the old key is gone")
    return (await after.end()) && wasRight
  },

  refuse: async (cloud: Cloud) => {
    const web = await cloud.load("web")
    const other = await cloud.load("other")
    await cloud.distri("refuse", "client/other")
    const refusedMs = Date.now()
    await sleep(2000)
    const { lastAnswerMs = Infinity } = (await other.outcome()) ?? {}
    const wasRefused = lastAnswerMs - refusedMs < 1000
    say(`  client/other is refused; its last answer came ${lastAnswerMs - refusedMs} ms after that`)
    await cloud.distri("refuse", "node/c:7400")
    say("  node/c:7400 is refused")
    await sleep(3000)
    await cloud.ready(nodes.slice(0, 2))
    await cloud.distri("allow", "node/c:7400")
    await cloud.stop(2)
    cloud.start(2)
    await cloud.ready()
    say("  node/c:7400 is allowed, and back")
    return (await web.end()) && wasRefused
  },

  kill: async (cloud: Cloud) => {
    const load = await cloud.load("web")
    cloud.host(0).link("down")
    say("  a has no network")
    await cloud.ready(nodes.slice(1))
    await sleep(5000)
    await cloud.stop(0, "SIGKILL")
    cloud.host(0).link("up")
    cloud.start(0)
    await cloud.ready()
    say("  a is back")
    return load.end()
  }
}

type Step = keyof typeof steps

const run = (chosen: ReadonlyArray<Step>): Effect.Effect<boolean, never, Scope.Scope> =>
  Effect.gen(function* () {
    const root = yield* newFolder
    const addresses = [...names.keys(), names.length].map((at) => `10.0.0.${at + 1}`)
    const cloud = new Cloud(yield* Hosts.make(addresses), root)
    return yield* Effect.promise(async () => {
      const key = secret()
      cloud.setKey(key)
      for (const at of names.keys()) cloud.start(at)
      await cloud.ready()
      let isRight = true
      for (const step of chosen) {
        say(step)
        if (!(await steps[step](cloud, key))) isRight = false
      }
      return isRight
    })
  })

const given = process.argv.slice(2)
if (given.some((word) => !(word in steps))) {
  process.stdout.write(help)
  process.exitCode = given.includes("--help") || given.includes("-h") ? 0 : 2
} else if (Hosts.unavailable !== undefined) {
  say(Hosts.unavailable)
  process.exitCode = 2
} else {
  const chosen = given.length === 0 ? (Object.keys(steps) as ReadonlyArray<Step>) : given
  const isRight = await Effect.runPromise(Effect.scoped(run(chosen as ReadonlyArray<Step>)))
  say(isRight ? "All was right." : "Not all was right; see above.")
  process.exitCode = isRight ? 0 : 1
}
