/** `distri dev`: runs the user's program as a cloud on this machine, with its gateway and the dashboard. */
import { Address, Client, StatsService } from "@distri/core"
import { Keyring } from "@distri/functions/Keyring"
import { Supervisor } from "@distri/dashboard/protocol/Supervisor"
import { DistriNode } from "@distri/node"
import { setFlag } from "@distri/node/process/v8Flags"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { spawn } from "node:child_process"
import { statSync } from "node:fs"
import { resolve } from "node:path"
import { serveDashboard } from "../operator/Dashboard.ts"
import {
  booleanFlag,
  countFlag,
  optionalArgument,
  optionalFlag,
  textFlag
} from "../terminal/Flags.ts"
import { describe, JsonFlag, report } from "../terminal/Output.ts"
import { StandardStreams, type UserError, failCommand } from "../terminal/Program.ts"
import { chooseAddresses, nodesMax, requireLoopback } from "./addresses.ts"
import { followLeader, pollUntilReady, statsOf, until } from "./cloudState.ts"
import { prepareDataFolder } from "./dataFolder.ts"
import * as Forwarder from "./forwarder.ts"
import { actionsByState, LocalCloud, type LocalNode } from "./LocalCloud.ts"
import { LocalPage } from "./LocalPage.ts"
import { makeReloader } from "./Reloader.ts"
import { Runner } from "./Runner.ts"

/** How long the gateway, and then the nodes, may drain when `distri dev` exits. */
const drainMs = 2000

const flags = {
  file: optionalArgument(
    "FILE",
    "The entry file that starts a node. Default: main.ts, else main.js"
  ),
  count: countFlag(
    "nodes",
    `The number of nodes, up to ${nodesMax}. Default 1; use 3 to test node failures`
  ),
  listen: textFlag(
    "listen",
    "HOST:PORT",
    "The gateway's address (default 127.0.0.1:8080), or the dashboard's if there is no gateway"
  ),
  dashboard: textFlag("dashboard", "HOST:PORT", "The dashboard's address. Default 127.0.0.1:7300"),
  nodePort: optionalFlag(
    Flag.withMetavar(Flag.Int("node-port"), "PORT"),
    "The first node's port; further nodes take the next ones. Default 7400; 0 picks free ports"
  ),
  data: textFlag("data", "FOLDER", "The data folder. Default .distri"),
  buildsPage: booleanFlag(
    "build-page",
    "Makes a production build of the frontend after each change. Default: hot reload"
  ),
  open: optionalFlag(
    Flag.Boolean("open"),
    "Opens a browser; --no-open does not. Default: only when run in a terminal"
  )
}
type Flags = Command.Command.Config.Infer<typeof flags>

type Log = Effect.Success<typeof makeLog>

/** What outlives a change of the number of nodes. */
interface Session {
  readonly given: Flags
  readonly main: string
  readonly log: Log
  readonly page: LocalPage
  /** Takes the gateway's address at its first run. */
  readonly listen: Effect.Effect<Address.Address, UserError>
  /** Undefined while no cloud runs. */
  gateway?:
    | { readonly runner: Pick<Runner, "url">; readonly problem: () => string | undefined }
    | undefined
  dashboard?: string
  /** The dashboard's banner, until the nodes are ready. */
  transition: string | undefined
  isOpen: boolean
}

const run = Effect.fnUntraced(function* (given: Flags) {
  // This process mostly waits, so a small heap matters more than speed.
  setFlag("optimize-for-size")
  const main = yield* findProgram(given.file)
  const address = yield* loopbackAddress(given.listen ?? "127.0.0.1:8080")
  const log = yield* makeLog
  const page = new LocalPage(main, (line) => log("page", line))
  yield* Effect.addFinalizer(() => page.stop)
  const target = () => session.gateway?.runner.url ?? session.gateway?.problem()
  const listen = yield* Forwarder.listen(address, target, () => page.server).pipe(
    Scope.provide(yield* Effect.scope),
    Effect.cached
  )
  const session: Session = { given, main, log, page, listen, transition: "Starting", isOpen: false }
  for (let { count } = given; ;) count = yield* runCloud(session, count)
}, Effect.scoped)

/** Runs `count` nodes until the dashboard asks for another number, which it returns. */
const runCloud = Effect.fnUntraced(function* (session: Session, count: number | undefined) {
  const { given, log, page } = session
  const { addresses, cloud, data, moved, shared } = yield* startNodes(session, count)
  const [first, ...others] = cloud.nodes as [LocalNode, ...Array<LocalNode>]
  // Most pages are there, so Vite need not wait until the program has said so.
  const guess = yield* Effect.forkScoped(
    session.isOpen ? Effect.void : page.use({}, { builds: given.buildsPage })
  )
  yield* until(() => first.runner.hasCompiled)
  const { serves } = first.runner
  // The clients of such a program know only the default address.
  if (!serves && moved) return yield* Effect.fail(moved)
  const gateway = serves && others.length > 0 ? yield* makeGateway(shared) : undefined
  const reloader = makeReloader(cloud, (text) => log("dev", text), gateway)
  const problem = () =>
    reloader.error() ?? cloud.nodes.find((node) => node.problem)?.problem ?? reloader.hold()
  const runner = gateway ?? first.runner
  const refusal = () =>
    first.state === "killed" && !gateway
      ? "node-1 is killed. Start it in the dashboard."
      : problem()
  const address = serves ? yield* session.listen : undefined
  const resized = yield* Deferred.make<number>()
  const client = yield* Layer.build(Client.layer({ seeds: addresses, operator: true }))
  const url = yield* startDashboard(session, serves).pipe(
    Effect.provideService(Supervisor, supervisorOf(session, cloud, problem, resized)),
    Effect.provide(client)
  )
  yield* report(
    { url, addresses, data },
    `Dashboard: ${url}\nNodes:     ${addresses.join(",")}\nData:      ${data}\n`
  )
  yield* Effect.addFinalizer(() => Effect.sync(() => (session.gateway = undefined)))
  const cloudStands = yield* followLeader(cloud, ({ name, runner: { process } }) =>
    log("dev", `the leader is ${name}, pid ${process!.pid}`, { leader: name, pid: process!.pid })
  ).pipe(Effect.forkScoped)
  const ended = Effect.provide(endTransition(session, cloud), client)
  yield* Effect.forkScoped(Effect.andThen(Fiber.join(cloudStands), ended))
  const followPage = Effect.suspend(() => {
    // The forwarder cannot read the requests of a gateway with TLS.
    const builds = given.buildsPage || runner.url?.protocol === "https:"
    return runner.url ? page.use(runner, { builds }) : Effect.void
  })
  const open = Effect.gen(function* () {
    yield* Fiber.join(guess)
    if (address === undefined) {
      yield* page.stop
      yield* until(() => !cloud.nodes.some(({ state }) => state === "starting"))
      yield* announce(session, url)
      yield* until(() => first.runner.serves)
      return log("dev", "the program has a gateway now; start distri dev again to run it")
    }
    // Until then a request waits, or learns why the program does not start.
    session.gateway = { runner: { url: undefined }, problem: () => reloader.error() }
    if (gateway) yield* Fiber.join(cloudStands)
    const { protocol } = yield* Effect.map(
      until(() => runner.url !== undefined),
      () => runner.url!
    )
    yield* followPage
    session.gateway = { runner, problem: () => (runner.isUpdating ? undefined : refusal()) }
    const link = `${protocol}//${address}`
    log("dev", `open ${link}`, { gateway: link })
    yield* announce(session, link)
    yield* Effect.repeat(followPage, Schedule.spaced("300 millis"))
  })
  yield* Effect.forkScoped(open)
  return yield* Effect.raceFirst(
    Effect.andThen(reloader.run, Effect.never),
    Deferred.await(resized)
  )
}, Effect.scoped)

/** Does not wait for their processes. */
const startNodes = Effect.fnUntraced(function* (
  { given, log, main }: Session,
  count: number | undefined
) {
  const { addresses, moved } = yield* chooseAddresses(count, given.nodePort)
  const { data, kept, salt } = yield* prepareDataFolder(
    given.data ?? ".distri",
    { count: addresses.length, isChosen: count !== undefined || addresses.length > 1 },
    (text) => log("dev", text)
  )
  const secret =
    process.env.DISTRI_SECRET || kept || (yield* Keyring)()[0].mac(`distri dev ${salt}`)
  const env = { DISTRI_NODES: addresses.join(), DISTRI_SECRET: secret }
  const context = yield* Effect.context<Layer.Success<typeof DistriNode.layer>>()
  const shared = { main, env, log, scope: yield* Effect.scope }
  const cloud = new LocalCloud({
    ...shared,
    addresses,
    dataFolder: resolve(data),
    awaitReady: (address) => Effect.provide(pollUntilReady(address), context),
    ask: (address) => Effect.provide(statsOf(address), context)
  })
  yield* Effect.addFinalizer(() =>
    Effect.forEach(cloud.nodes, (node) => cloud.stop(node, drainMs), { concurrency: "unbounded" })
  )
  yield* Effect.forEach(cloud.nodes, (node) => cloud.restart(node))
  return { addresses, cloud, data, moved, shared }
})

/** Beside several nodes the gateway has a process of its own, so that it outlives each of them (DA12). */
const makeGateway = (shared: Effect.Success<ReturnType<typeof startNodes>>["shared"]) =>
  Effect.acquireRelease(
    Effect.sync(
      () =>
        new Runner({
          ...shared,
          name: "gateway",
          env: { ...shared.env, DISTRI_ROLE: "gateway" },
          onExit: (status) => shared.log("dev", `the gateway exited (${status})`)
        })
    ),
    (gateway) => gateway.stop(drainMs)
  )

/** Opens a browser, the first time. */
const announce = Effect.fnUntraced(function* (session: Session, url: string) {
  const opens = session.given.open ?? (yield* StandardStreams).stdout.isTTY
  if (opens && !session.isOpen) openBrowser(url)
  session.isOpen = true
})

export const dev = Command.make("dev", flags, run).pipe(
  describe(
    `Runs your program on this machine, with its gateway, its frontend and the dashboard. When an imported file changes, the program is reloaded, and calls wait until it is ready. The program must call "serve" of distri/serve, or pass "await DistriNode.settings()" to CloudNode.layer. Vite serves the page of the App, or else the page folder next to the program. Data is preserved when you change the number of nodes. The nodes listen on consecutive ports from --node-port or --address; DISTRI_NODES is ignored`,
    "distri dev",
    "distri dev --nodes 3",
    "distri dev --listen 127.0.0.1:3000",
    "distri dev src/node.ts --nodes 5 --node-port 8400"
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

const makeLog = Effect.gen(function* () {
  const { stdout } = yield* StandardStreams
  const json = yield* JsonFlag
  return (source: string, text: string, fields?: object) =>
    void stdout.write(
      `${json ? JSON.stringify({ source, text, ...fields }) : text.replaceAll(/^/gm, `${source.padEnd(7)}| `)}\n`
    )
})

/** Beside a gateway the dashboard is secondary, so it gives way if its default port is in use. */
const startDashboard = Effect.fnUntraced(function* (session: Session, serves: boolean) {
  const { dashboard, listen } = session.given
  if (!serves && dashboard !== undefined && listen !== undefined)
    return yield* failCommand(
      `the program has no gateway for --listen; let it call "serve" of distri/serve`
    )
  const chosen = dashboard ?? (serves ? undefined : listen)
  const url = yield* Effect.catchIf(
    dashboardAt(session.dashboard ?? chosen ?? "127.0.0.1:7300"),
    () => serves && chosen === undefined,
    () => dashboardAt("127.0.0.1:0")
  )
  session.dashboard = new URL(url).host
  return url
})

const dashboardAt = (address: string) =>
  Effect.flatMap(loopbackAddress(address), (listen) =>
    serveDashboard({ listen, allowEdits: true, interval: "1 second" }, "--dashboard")
  )

/** Waits until the dashboard's client, which may still back off, reaches every node. */
const endTransition = Effect.fnUntraced(function* (session: Session, { nodes }: LocalCloud) {
  const { call } = yield* Client
  for (const { address: node } of nodes)
    yield* Effect.retry(call(StatsService, undefined, { node }), Schedule.spaced("150 millis"))
  session.transition = undefined
})

const supervisorOf = (
  session: Session,
  cloud: LocalCloud,
  problem: () => string | undefined,
  resized: Deferred.Deferred<number>
) =>
  Supervisor.of({
    status: () => ({
      processes: cloud.nodes.map(({ name, state }) => ({
        name,
        state,
        actions: actionsByState[state]
      })),
      problem: problem(),
      transition: problem() === undefined ? session.transition : undefined,
      otherCount: cloud.nodes.length === 1 ? 3 : 1
    }),
    resize: Effect.fnUntraced(function* (count) {
      session.transition = `Switching to ${count === 1 ? "one node" : `${count} nodes`}`
      yield* Deferred.succeed(resized, count)
    }),
    perform: Effect.fnUntraced(function* (name, action) {
      // The banner must show what a fault does, also to a cloud that is still forming.
      session.transition = undefined
      const node = cloud.nodes.find((each) => each.name === name)!
      yield* cloud.perform(node, action)
    })
  })

/** A missing browser is no error, because the URL has been printed. */
const openBrowser = (url: string) => {
  const { platform } = process
  const opener = platform === "darwin" ? "open" : platform === "win32" ? "explorer" : "xdg-open"
  spawn(opener, [url], { detached: true, stdio: "ignore" })
    .on("error", () => {})
    .unref()
}
