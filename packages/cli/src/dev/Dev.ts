/** `distri dev`: runs the user's program as a cloud on this machine, with the dashboard. */
import { Address, Client, StatsService, Transport } from "@distri/core"
import { Supervisor } from "@distri/dashboard/Supervisor"
import { DistriNode } from "@distri/node"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import { spawn } from "node:child_process"
import { mkdirSync, statSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { AddressFlag } from "../Connection.ts"
import { listenFlag, serveDashboard } from "../Dashboard.ts"
import { countFlag, optionalArgument, optionalFlag } from "../Flags.ts"
import { describe, JsonFlag, report } from "../Output.ts"
import { StandardStreams, UserError, failCommand } from "../Program.ts"
import { actionsByState, LocalCloud } from "./LocalCloud.ts"
import { makeReloader } from "./Reloader.ts"

const nodesMax = 50
/** How long a node may drain when `distri dev` exits. */
const drainMs = 2000

export const dev = Command.make(
  "dev",
  {
    file: optionalArgument("FILE", "The program of one node. Default: main.ts, else main.js"),
    count: countFlag("nodes", `The number of nodes, up to ${nodesMax}. Default 3`),
    listen: listenFlag,
    open: optionalFlag(
      Flag.Boolean("open"),
      "Opens a browser; --no-open does not. Default: only from a terminal"
    )
  },
  Effect.fnUntraced(function* ({ count, file, listen, open }) {
    const main = yield* findProgram(file)
    if (listen !== undefined)
      yield* Effect.flatMap(Effect.fromResult(Address.parse(listen)), requireLoopback)
    const addresses = yield* chooseAddresses(count)
    const dataFolder = yield* prepareDataFolder(addresses.length)
    const log = yield* makeLog
    const context = yield* Effect.context<Layer.Success<typeof DistriNode.layer>>()
    const cloud = new LocalCloud({
      main,
      addresses,
      dataFolder: resolve(dataFolder),
      scope: yield* Effect.scope,
      awaitReady: (address) => Effect.provide(pollUntilReady(address), context),
      log
    })
    yield* Effect.addFinalizer(() =>
      Effect.forEach(cloud.nodes, (node) => cloud.stop(node, drainMs), { concurrency: "unbounded" })
    )
    const reloader = makeReloader(main, cloud, (text) => log("dev", text))
    const url = yield* serveDashboard({ listen, allowCalls: true, interval: "1 second" }).pipe(
      Effect.provideService(Supervisor, supervisorOf(cloud, reloader.compileError)),
      Effect.provide(yield* Layer.build(Client.layer({ seeds: addresses })))
    )
    yield* report(
      { url, addresses, data: dataFolder },
      `Dashboard: ${url}\nNodes:     ${addresses.join(",")}\nData:      ${dataFolder}\n`
    )
    if (open ?? (yield* StandardStreams).stdout.isTTY)
      yield* Effect.forkScoped(openBrowserWhenStarted(url, cloud))
    // The reloader also starts the nodes for the first time.
    yield* reloader.run
  }, Effect.scoped)
).pipe(
  describe(
    `Runs your program as a cloud on this machine, with the dashboard. When .env or a file that it imports changes, the nodes restart one by one. The program must pass "await DistriNode.settings()" to CloudNode.layer. The nodes listen on consecutive ports from --address; DISTRI_NODES is ignored. Their data stays in the folder .distri`,
    "distri dev",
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

const requireLoopback = (address: Address.Address) =>
  Address.isLoopback(address)
    ? Effect.void
    : failCommand(`distri dev has no login, so it cannot listen on ${address}; use 127.0.0.1`)

/** One address per node: those of `--address`, then the ports after its last one. Fails if one is in use. */
const chooseAddresses = Effect.fnUntraced(function* (count: number | undefined) {
  const transport = yield* Transport
  if (transport.isProven)
    return yield* failCommand("distri dev runs without a key; unset DISTRI_KEY")
  const given = yield* Effect.fromResult(Address.list((yield* AddressFlag) ?? "127.0.0.1:7400"))
  const nodeCount = count ?? (given.length > 1 ? given.length : 3)
  if (nodeCount > nodesMax)
    return yield* failCommand(`--nodes takes at most ${nodesMax}, because each is a process`)
  const last = given.at(-1)!
  const { port } = Address.parts(last)
  if (port === 0 || port + nodeCount > 65_536)
    return yield* failCommand(`--address needs a port from 1 to ${65_536 - nodeCount}`)
  const addresses = Array.from(
    { length: nodeCount },
    (_, index) => given[index] ?? Address.withPort(last, port + index - given.length + 1)
  )
  for (const address of addresses) {
    yield* requireLoopback(address)
    const probePort = Effect.scoped(transport.listen(address))
    yield* Effect.catchTag(probePort, "ListenFailed", ({ message, reason }) =>
      failCommand(
        reason === "AddressInUse"
          ? `${address} is in use; stop that program, or choose other ports: --address 127.0.0.1:8400`
          : message
      )
    )
  }
  return addresses
})

/**
 * Creates `.distri`, and returns the path of a subfolder for this node count. If fewer nodes restarted on the
 * data of a larger cloud, they might not be a quorum of its voters.
 */
const prepareDataFolder = (count: number) =>
  Effect.try({
    try: () => {
      mkdirSync(".distri", { recursive: true })
      writeFileSync(join(".distri", ".gitignore"), "*\n")
      return join(".distri", `${count}-nodes`)
    },
    catch: (error) =>
      new UserError({ issue: `cannot write the data folder: ${(error as Error).message}` })
  })

const makeLog = Effect.gen(function* () {
  const { stdout } = yield* StandardStreams
  const json = yield* JsonFlag
  return (source: string, text: string) =>
    void stdout.write(
      `${json ? JSON.stringify({ source, text }) : text.replaceAll(/^/gm, `${source.padEnd(7)}| `)}\n`
    )
})

/** Each poll has a new client, because a client backs off after failures. */
const pollUntilReady = (node: Address.Address) =>
  Effect.flatMap(Client, ({ call }) =>
    call(StatsService, undefined, { node, timeout: "2 seconds" })
  ).pipe(
    Effect.provide(Client.layer({ seeds: [node], warm: 0 })),
    Effect.match({ onFailure: () => false, onSuccess: ({ state }) => state === "ready" }),
    Effect.repeat({ until: (isReady) => isReady, schedule: Schedule.spaced("150 millis") })
  )

const supervisorOf = (cloud: LocalCloud, compileError: () => string | undefined) =>
  Supervisor.of({
    status: () => ({
      processes: cloud.nodes.map(({ name, state }) => ({
        name,
        state,
        actions: actionsByState[state]
      })),
      problem: compileError() ?? cloud.nodes.find(({ problem }) => problem)?.problem
    }),
    perform: (name, action) =>
      Effect.asVoid(
        cloud.perform(
          cloud.nodes.find((node) => node.name === name)!,
          action
        )
      )
  })

/** Opens `url` once no node is starting. A missing browser is no error, because the URL has been printed. */
const openBrowserWhenStarted = Effect.fnUntraced(function* (url: string, { nodes }: LocalCloud) {
  while (nodes.some(({ state }) => state === "starting")) yield* Effect.sleep("200 millis")
  const { platform } = process
  const opener = platform === "darwin" ? "open" : platform === "win32" ? "explorer" : "xdg-open"
  spawn(opener, [url], { detached: true, stdio: "ignore" })
    .on("error", () => {})
    .unref()
})
