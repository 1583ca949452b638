/** `distri dev`: runs the user's program as a cloud on this machine, with its gateway and the dashboard. */
import { Address, Client } from "@distri/core"
import { Keyring } from "@distri/core/functions/Keyring"
import { Supervisor } from "@distri/dashboard/Supervisor"
import { DistriNode } from "@distri/node"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, extname, join, resolve } from "node:path"
import { serveDashboard } from "../Dashboard.ts"
import { countFlag, optionalArgument, optionalFlag, textFlag } from "../Flags.ts"
import { describe, JsonFlag, report } from "../Output.ts"
import { StandardStreams, UserError, failCommand } from "../Program.ts"
import { chooseAddresses, nodesMax, requireLoopback } from "./addresses.ts"
import { followLeader, pollUntilReady, statsOf, until } from "./cloudState.ts"
import * as Forwarder from "./forwarder.ts"
import { actionsByState, LocalCloud } from "./LocalCloud.ts"
import { LocalGateway } from "./LocalGateway.ts"
import { ProgramProcess } from "./ProgramProcess.ts"
import { compile, makeReloader } from "./Reloader.ts"

/** How long the gateway, and then the nodes, may drain when `distri dev` exits. */
const drainMs = 2000

const flags = {
  file: optionalArgument("FILE", "The program of one node. Default: main.ts, else main.js"),
  count: countFlag("nodes", `The number of nodes, up to ${nodesMax}. Default 3`),
  listen: textFlag(
    "listen",
    "HOST:PORT",
    "Where the gateway listens, or without one the dashboard. Default 127.0.0.1:8080"
  ),
  dashboard: textFlag("dashboard", "HOST:PORT", "The dashboard's address. Default 127.0.0.1:7300"),
  data: textFlag("data", "FOLDER", "Where the database stays. Default .distri"),
  open: optionalFlag(
    Flag.Boolean("open"),
    "Opens a browser; --no-open does not. Default: only from a terminal"
  )
}
type Flags = Command.Command.Config.Infer<typeof flags>

const run = Effect.fnUntraced(function* (given: Flags) {
  const main = yield* findProgram(given.file)
  const listen = yield* loopbackAddress(given.listen ?? "127.0.0.1:8080")
  const compiled = yield* compile(main)
  const { serves } = compiled.process
  const addresses = yield* chooseAddresses(given.count, { mayMove: serves })
  const { data, kept, salt } = yield* prepareDataFolder(given.data ?? ".distri", addresses.length)
  const secret =
    process.env.DISTRI_SECRET || kept || (yield* Keyring)()[0].mac(`distri dev ${salt}`)
  const env = { DISTRI_NODES: addresses.join(), DISTRI_SECRET: secret }
  const log = yield* makeLog
  const context = yield* Effect.context<Layer.Success<typeof DistriNode.layer>>()
  const shared = { main, env, log, scope: yield* Effect.scope }
  const cloud = new LocalCloud({
    ...shared,
    addresses,
    serves,
    dataFolder: resolve(data),
    awaitReady: (address) => Effect.provide(pollUntilReady(address), context),
    ask: (address) => Effect.provide(statsOf(address), context)
  })
  yield* Effect.addFinalizer(() =>
    Effect.forEach(cloud.nodes, (node) => cloud.stop(node, drainMs), { concurrency: "unbounded" })
  )
  const gateway = serves ? new LocalGateway(shared) : undefined
  const reloader = makeReloader(main, cloud, (text) => log("dev", text), { compiled, gateway })
  const problem = () =>
    reloader.compileError() ??
    cloud.nodes.find((node) => node.problem)?.problem ??
    gateway?.problem ??
    reloader.hold()
  const openGateway = gateway && (yield* offerGateway(gateway, listen, problem))
  const url = yield* startDashboard(given, serves).pipe(
    Effect.provideService(Supervisor, supervisorOf(cloud, problem)),
    Effect.provide(yield* Layer.build(Client.layer({ seeds: addresses, operator: true })))
  )
  yield* report(
    { url, addresses, data },
    `Dashboard: ${url}\nNodes:     ${addresses.join(",")}\nData:      ${data}\n`
  )
  if (serves) yield* buildPage(join(dirname(main), "page"), log)
  const cloudStands = followLeader(cloud, ({ name, process }) =>
    log("dev", `the leader is ${name}, pid ${process!.pid}`, { leader: name, pid: process!.pid })
  )
  const opens = given.open ?? (yield* StandardStreams).stdout.isTTY
  yield* Effect.gen(function* () {
    if (openGateway === undefined) {
      yield* until(() => !cloud.nodes.some(({ state }) => state === "starting"))
      if (opens) openBrowser(url)
      return yield* cloudStands
    }
    const address = yield* Effect.andThen(cloudStands, openGateway)
    log("dev", `open ${address}`, { gateway: address })
    if (opens) openBrowser(address)
  }).pipe(Effect.forkScoped)
  // The reloader also starts the processes for the first time.
  yield* reloader.run
}, Effect.scoped)

export const dev = Command.make("dev", flags, run).pipe(
  describe(
    `Runs your program as a cloud on this machine, with its gateway and the dashboard. When .env or a file that it imports changes, the nodes restart one by one, and then the gateway. The program must call "serve" of distri/serve, or pass "await DistriNode.settings()" to CloudNode.layer. Vite builds the folder page beside it. The nodes listen on consecutive ports from --address; DISTRI_NODES is ignored`,
    "distri dev",
    "distri dev --listen 127.0.0.1:3000",
    "distri dev src/node.ts --nodes 5 --address 127.0.0.1:8400"
  ),
  Command.provide(DistriNode.layer)
)

const findProgram = (file: string | undefined) => {
  const candidates = file === undefined ? ["main.ts", "main.js"] : [file]
  const found = candidates.find((name) => statSync(name, { throwIfNoEntry: false })?.isFile())
  return found === undefined
    ? failCommand(
        `there is no file ${candidates.join(" or ")}; name the program that starts a node: distri dev FILE`
      )
    : Effect.succeed(resolve(found))
}

const loopbackAddress = (text: string) =>
  Effect.flatMap(Effect.fromResult(Address.parse(text)), requireLoopback)

/**
 * Creates a subfolder of `root` for this node count, with the salt of the program's secret. If fewer nodes
 * restarted on the data of a larger cloud, they might not be a quorum of its voters.
 */
const prepareDataFolder = (root: string, count: number) =>
  Effect.try({
    try: () => {
      const data = join(root, `${count}-nodes`)
      const file = join(data, "salt")
      mkdirSync(data, { recursive: true })
      writeFileSync(join(data, ".gitignore"), "*\n")
      if (!existsSync(file)) writeFileSync(file, randomBytes(32).toString("hex"), { mode: 0o600 })
      // Release 0.1.0 kept the secret itself here, and the program's data may depend on it.
      const former = join(data, "secret")
      const kept = existsSync(former) && readFileSync(former, "utf8")
      return { data, kept, salt: readFileSync(file, "utf8") }
    },
    catch: (error) =>
      new UserError({ issue: `cannot write the data folder: ${(error as Error).message}` })
  })

const makeLog = Effect.gen(function* () {
  const { stdout } = yield* StandardStreams
  const json = yield* JsonFlag
  return (source: string, text: string, fields?: object) =>
    void stdout.write(
      `${json ? JSON.stringify({ source, text, ...fields }) : text.replaceAll(/^/gm, `${source.padEnd(7)}| `)}\n`
    )
})

/** Takes the address at once. Its connections wait until the returned effect has run, which gives the URL. */
const offerGateway = Effect.fnUntraced(function* (
  gateway: LocalGateway,
  listen: Address.Address,
  problem: () => string | undefined
) {
  let isOpen = false
  const address = yield* Forwarder.listen(listen, () =>
    isOpen ? (gateway.url ?? gateway.problem) : problem()
  )
  yield* Effect.addFinalizer(() => gateway.stop(drainMs))
  return Effect.map(
    until(() => gateway.isServing),
    () => {
      isOpen = true
      return `${gateway.url!.protocol}//${address}`
    }
  )
})

/** Beside a gateway the dashboard is secondary, so it gives way if its default port is in use. */
const startDashboard = Effect.fnUntraced(function* ({ dashboard, listen }: Flags, serves: boolean) {
  if (!serves && dashboard !== undefined && listen !== undefined)
    return yield* failCommand(
      `the program has no gateway for --listen; let it call "serve" of distri/serve`
    )
  const chosen = dashboard ?? (serves ? undefined : listen)
  return yield* Effect.catchIf(
    dashboardAt(chosen ?? "127.0.0.1:7300"),
    () => serves && chosen === undefined,
    () => dashboardAt("127.0.0.1:0")
  )
})

const dashboardAt = (address: string) =>
  Effect.flatMap(loopbackAddress(address), (listen) =>
    serveDashboard({ listen, allowCalls: true, interval: "1 second" }, "--dashboard")
  )

/** Keeps the page in `folder` built, if there is one. Returns after the first attempt. */
const buildPage = Effect.fnUntraced(function* (
  folder: string,
  log: (source: string, line: string) => void
) {
  if (!existsSync(join(folder, "index.html"))) return
  const args = [join(import.meta.dirname, `buildPage${extname(import.meta.url)}`), folder]
  const builder = yield* Effect.acquireRelease(
    Effect.sync(
      () => new ProgramProcess(args, { NODE_ENV: "production" }, (line) => log("page", line))
    ),
    (each) => each.stop(0)
  )
  yield* Effect.raceFirst(builder.ready, builder.exited)
})

const supervisorOf = (cloud: LocalCloud, problem: () => string | undefined) =>
  Supervisor.of({
    status: () => ({
      processes: cloud.nodes.map(({ name, state }) => ({
        name,
        state,
        actions: actionsByState[state]
      })),
      problem: problem()
    }),
    perform: (name, action) =>
      Effect.asVoid(
        cloud.perform(
          cloud.nodes.find((node) => node.name === name)!,
          action
        )
      )
  })

/** A missing browser is no error, because the URL has been printed. */
const openBrowser = (url: string) => {
  const { platform } = process
  const opener = platform === "darwin" ? "open" : platform === "win32" ? "explorer" : "xdg-open"
  spawn(opener, [url], { detached: true, stdio: "ignore" })
    .on("error", () => {})
    .unref()
}
