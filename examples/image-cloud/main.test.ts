// @module-tag e2e
import * as Program from "distri/cli/Program"
import { Address, Transport } from "distri"
import { DistriNode } from "distri/node"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Runtime from "effect/Runtime"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as path from "node:path"
import { long } from "../../packages/harness/tags.ts"
import * as FreePorts from "../database/FreePorts.ts"
import * as command from "./command.ts"
import * as Flags from "./Flags.ts"
import * as Modes from "./Modes.ts"
import * as Nodes from "./Nodes.ts"
import { Screen } from "./Screen.ts"
import * as Servers from "./Servers.ts"

const silence = Layer.succeed(Screen, {
  say: () => Effect.void,
  progress: (_line, work) => work,
  result: () => Effect.void
})
const platform = Layer.mergeAll(NodeServices.layer, DistriNode.layer, silence)

/** A test in real time, with processes and sockets, that may not hang. */
const runs = <A, E, R extends Layer.Success<typeof platform>>(
  name: string,
  test: () => Effect.Effect<A, E, R | Scope.Scope>
) => it.live(name, () => test().pipe(Effect.scoped, Effect.provide(platform)) as never)

describe("input that cannot be used", () => {
  long(runs)("is reported in one line with the fix, and a failing exit status", () =>
    Effect.gen(function* () {
      const fs = yield* FileSystem.FileSystem
      const folder = yield* fs.makeTempDirectoryScoped()
      const empty = path.join(folder, "empty.jpg")
      const large = path.join(folder, "large.jpg")
      yield* fs.writeFile(empty, new Uint8Array())
      yield* fs.writeFile(large, new Uint8Array(16 * 1024 * 1024))
      const table = unusable({ empty, large, none: path.join(folder, "none.jpg"), folder })
      yield* Effect.forEach(table, ([line, told], at) => {
        const args = line.split(" ").filter(Boolean)
        // A process costs a second: only the first line gets one.
        const run = at === 0 ? command.run("main.ts", ...args) : runHere(args)
        return Effect.map(run, (ended) => assertRefused(ended, told))
      })
    })
  )

  long(runs)("is an address at which nothing listens", () =>
    Effect.gen(function* () {
      const [unused] = yield* FreePorts.find(1)
      const run = (mode: string) => command.run("main.ts", "--mode", mode, "--ips", unused!)
      const [client, db] = yield* Effect.all([run("client"), run("test-client-db")], {
        concurrency: 2
      })
      assertRefused(
        client,
        /no node can serve Encrypt.*nothing listens there.*check that the cloud runs/
      )
      assertRefused(db, /no node can serve.*nothing listens there/)
    })
  )

  runs("is an address of another machine, without a key", () =>
    Effect.map(Effect.flip(Flags.addresses(Option.some("10.1.2.3:7400"))), ({ message }) =>
      assert.match(message, /^.*not on this machine.*$/)
    )
  )

  long(runs)("names the port when the address of a server is in use", () =>
    Effect.gen(function* () {
      const transport = yield* Transport
      const { address } = yield* transport.listen(Address.Address.make("127.0.0.1:0"))
      const { status, stderr } = yield* command.run("main.ts", "--mode", "server", "--ips", address)
      assert.match(stderr, /^error: cannot listen on .* is in use; stop the other process/)
      assert.strictEqual(status, 75)
    })
  )

  long(runs)("says that a server is of another version", () =>
    Effect.gen(function* () {
      const transport = yield* Transport
      const listener = yield* transport.listen(Address.Address.make("127.0.0.1:0"))
      const hello = { distri: 1, protocol: { min: 9, max: 9 }, release: "9.0.0", node: "other" }
      const greet = new TextEncoder().encode(JSON.stringify(hello))
      yield* Effect.forkScoped(
        listener.run((connection) =>
          Effect.andThen(connection.send(greet), Effect.forever(connection.receive))
        )
      )
      const args = ["--mode", "client", "--ips", listener.address]
      const { status, stderr } = yield* command.run("main.ts", ...args)
      assert.match(stderr, /protocol differs.*9 \(release 9\.0\.0\).*upgrade the older side/)
      assert.strictEqual(status, 1)
    })
  )
})

describe("a client of a running cloud", () => {
  long(runs)("seals a picture, opens it again, and never replaces a file", () =>
    Effect.gen(function* () {
      const fs = yield* FileSystem.FileSystem
      const folder = yield* fs.makeTempDirectoryScoped()
      const image = path.join(folder, "photo.jpg")
      yield* fs.writeFile(
        image,
        Uint8Array.from({ length: 9000 }, (_, index) => index * 7)
      )
      const { addresses } = yield* Servers.start({ count: 2 })
      const args = [
        "--mode",
        "client",
        "--ips",
        addresses.join(),
        "--image",
        image,
        "--out",
        folder
      ]

      const first = yield* command.run("main.ts", ...args, "--report", "--json")
      assert.strictEqual(first.status, 0, first.stderr)
      assert.include(first.stderr, "identical, bit for bit")
      assert.match(first.stderr, /DB Data: +pictures: 1 entries/)
      const file = path.join(folder, "photo.sealed.png")
      assert.include(command.lastLine(first), { ok: true, file, bytes: 9000 })
      assert.isTrue(yield* fs.exists(file))

      const second = yield* command.run("main.ts", ...args)
      assert.match(second.stderr, /photo\.sealed\.png exists/)
      assert.strictEqual(second.status, 1)
    })
  )
})

describe("a load test", () => {
  long(runs)("encrypts for each client and opens every reply", () =>
    Effect.gen(function* () {
      const ended = yield* test("test-client-encrypt", "--n", "5", "--n-servers", "1")
      assert.strictEqual(ended.status, 0, ended.stderr)
      assert.include(command.lastLine(ended), { failed: 0, tasks: 50, saved: 50 })
      const keys = Object.keys(command.lastLine(ended) as object)
      assert.includeMembers(keys, ["avgMs", "p50Ms", "p99Ms", "seconds"])
      noneLeft(ended)
    })
  )

  long(runs)("finds the documents of all clients on every node", () =>
    Effect.gen(function* () {
      const ended = yield* test("test-client-db", "--n", "5", "--n-servers", "3")
      assert.strictEqual(ended.status, 0, ended.stderr)
      assert.include(command.lastLine(ended), { failed: 0, tasks: 20, saved: 5 })
      noneLeft(ended)
    })
  )

  long(runs)("loses nothing when a server is killed in the middle", () =>
    Effect.gen(function* () {
      const running = yield* startLoad("--n-servers", "3")
      const servers = yield* serversOf(running, 3)
      yield* signalUnderLoad(running, servers, servers[0]!.pid, "SIGKILL")
      const ended = yield* running.ended
      assert.match(ended.stderr, /Server \S+ \(pid \d+\) was killed; the run continues/)
      assert.include(command.lastLine(ended), { failed: 0, tasks: 500, saved: 500 })
      assert.strictEqual(ended.status, 0, ended.stderr)
      noneLeft(ended)
    })
  )

  long(runs)("loses nothing when a server is told to stop in the middle", () =>
    Effect.gen(function* () {
      // The servers must outlive the command, whose load can end before the server has drained.
      const lines: Array<string> = []
      const say = (line: string) => Effect.sync(() => void lines.push(line))
      const { addresses } = yield* Servers.start({ count: 3 }).pipe(
        Effect.updateService(Screen, (screen) => ({ ...screen, say }))
      )
      const running = yield* startLoad("--ips", addresses.join())
      const servers = command.serversIn(lines.join("\n"))
      yield* signalUnderLoad(running, servers, servers[0]!.pid, "SIGTERM")
      const ended = yield* running.ended
      assert.include(command.lastLine(ended), { failed: 0, tasks: 500, saved: 500 })
      assert.strictEqual(ended.status, 0, ended.stderr)
      const report = () => lines.find((line) => line.startsWith("Server "))
      yield* until(() => report() !== undefined)
      assert.match(report()!, /ended with status 0; the run continues/, lines.join("\n"))
    })
  )

  long(runs)("stops its servers when the user interrupts it, or when it is killed", () =>
    Effect.forEach(
      ["SIGINT", "SIGKILL"] as const,
      Effect.fnUntraced(function* (signal) {
        const running = yield* startLoad("--n-servers", "2")
        const servers = yield* serversOf(running, 2)
        yield* signalUnderLoad(running, servers, running.pid, signal)
        const { status } = yield* running.ended
        assert.strictEqual(status, signal === "SIGINT" ? 130 : null)
        yield* until(() => servers.every(({ pid }) => !command.isAlive(pid)))
      }),
      { concurrency: "unbounded" }
    )
  )
})

/** Invalid command lines, each with its error message. */
const unusable = (
  files: Readonly<Record<"empty" | "large" | "none" | "folder", string>>
): ReadonlyArray<readonly [line: string, told: RegExp]> => {
  const encrypt = "--mode test-client-encrypt"
  return [
    ["", /Missing required flag: --mode/],
    ["--mode dance", /"dance".*Expected.*"client"/],
    ["--mode client", /needs --ips, such as/],
    ["--mode client --ips 127.0.0.1", /not an address.*write it like 127\.0\.0\.1:7400/],
    ["--mode client --ips ,", /there is none/],
    ["--mode server --ips 127.0.0.1:0", /has no port/],
    [`${encrypt} --n 0`, /--n: "0".*from 1 to/],
    [`${encrypt} --n many`, /--n: "many"/],
    [`${encrypt} --n 25,00`, /--n: "25,00"/],
    // The number is accepted, and the next argument is rejected.
    [`${encrypt} --n 2,500 --image ${files.none}`, /there is no file .*none\.jpg/],
    [`${encrypt} --n-servers 99`, /--n-servers: "99".*from 1 to/],
    [`${encrypt} --image ${files.none}`, /no file .*none\.jpg/],
    [`${encrypt} --image ${files.folder}`, /is not a file/],
    [`${encrypt} --image ${files.empty}`, /is empty/],
    [`-- ${encrypt} --image ${files.large}`, /16\.0 MiB.*at most 15\.9 MiB; save it smaller/],
    ["--mode test-servers --ips 127.0.0.1:7400", /leave out --ips/],
    ["--mood server", /--mood/]
  ]
}

const assertRefused = ({ status, stderr, stdout }: command.Ended, told: RegExp) => {
  assert.match(stderr, told)
  assert.deepStrictEqual([stderr.trimEnd().split("\n").length, stdout, status], [1, "", 1], stderr)
}

/** As `command.run`, in this process. */
const runHere = Effect.fnUntraced(function* (args: ReadonlyArray<string>) {
  const ended = { status: 0, stdout: "", stderr: "" }
  for (const name of ["stdout", "stderr"] as const) {
    const spy = vi.spyOn(process[name], "write").mockImplementation((text) => {
      ended[name] += String(text)
      return true
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
  }
  const exit = yield* Effect.exit(Program.main(Modes.command, args))
  Runtime.defaultTeardown(exit, (status) => (ended.status = status))
  return ended as command.Ended
}, Effect.scoped)

const test = (mode: string, ...args: ReadonlyArray<string>) =>
  command.run("main.ts", "--mode", mode, "--json", ...args)

const noneLeft = ({ stderr }: command.Ended) => {
  for (const { pid } of command.serversIn(stderr)) assert.isFalse(command.isAlive(pid), `${pid}`)
}

/** Starts 50 clients with 10 tasks each. */
const startLoad = (...args: ReadonlyArray<string>) =>
  command.start("main.ts", ["--mode", "test-client-encrypt", "--n", "50", "--json", ...args])

type Running = Effect.Success<ReturnType<typeof startLoad>>

const serversOf = ({ output }: Running, count: number) =>
  Effect.map(
    until(() => command.serversIn(output.stderr).length === count && output.stderr.endsWith("\n")),
    () => command.serversIn(output.stderr)
  )

/**
 * Signals the process `pid` once every server has completed tasks. The load is paused while the servers are asked,
 * so that it cannot end before the signal.
 */
const signalUnderLoad = Effect.fnUntraced(function* (
  load: Running,
  servers: ReadonlyArray<{ readonly address: string }>,
  pid: number,
  signal: NodeJS.Signals
) {
  const seeds = servers.map(({ address }) => Address.Address.make(address))
  const areAllBusy = (reports: Nodes.Reports) =>
    seeds.every((seed) =>
      reports.get(seed)?.services.some(({ name, completed }) => name === "Encrypt" && completed > 3)
    )
  yield* Effect.acquireUseRelease(
    Effect.sync(() => process.kill(load.pid, "SIGSTOP")),
    () => Nodes.reports(seeds),
    () => Effect.sync(() => process.kill(load.pid, "SIGCONT"))
  ).pipe(Effect.repeat({ until: areAllBusy, schedule: Schedule.spaced("50 millis") }))
  process.kill(pid, signal)
})

const until = (holds: () => boolean) =>
  Effect.repeat(Effect.void, { until: holds, schedule: Schedule.spaced("20 millis") })
