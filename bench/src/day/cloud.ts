/** The servers of the day: nodes with keys and gateways, their disks or PostgreSQL, and nginx before them. */
import { Client } from "@distri/core/Client"
import * as Stats from "@distri/features/monitoring/Stats"
import { hasEnded, type Launched, withChannel } from "@distri/harness/launch"
import { freePorts } from "@distri/harness/ports"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import { randomBytes } from "node:crypto"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as Postgres from "../postgres.ts"
import * as Programs from "../programs.ts"
import type * as Probe from "./probe.ts"

export interface Cloud {
  /** The URL of nginx. */
  readonly origin: string
  readonly nodes: ReadonlyArray<Node>
  /** The variables with which the command `distri` finds the cloud. */
  readonly variables: Readonly<Record<string, string>>
}

export interface Node {
  readonly address: string
  /** Resolves when the next node of a rolling deploy may stop. */
  readonly start: () => Promise<void>
  readonly stop: (signal: NodeJS.Signals) => Promise<void>
  /** Since its last start. */
  readonly cpuMs: () => number
  readonly residentMb: () => number
  readonly isWritingSnapshot: () => boolean
  readonly probe: (request: Probe.Request) => Promise<unknown>
  /** The sum of a metric's series. */
  readonly gauge: (name: string) => Promise<number>
}

export interface Options {
  readonly checkout: string
  readonly nodes: number
  readonly isOnPostgres: boolean
}

export const start = async ({ checkout, isOnPostgres, nodes: count }: Options): Promise<Cloud> => {
  const folder = Programs.makeTempFolder("day", "disk")
  const [proxy, ...others] = (await freePorts(1 + 2 * count)).map((port) => `127.0.0.1:${port}`)
  const addresses = others.slice(0, count)
  const gateways = others.slice(count)
  const origin = `http://${proxy}`

  const variables = { DISTRI_KEY: join(folder, "cloud.key"), DISTRI_NODES: addresses.join() }
  writeFileSync(variables.DISTRI_KEY, randomBytes(32).toString("base64"), { mode: 0o600 })
  Object.assign(process.env, variables)
  const shared = {
    BENCH_CHECKOUT: checkout,
    DISTRI_SECRET: randomBytes(32).toString("hex"),
    DISTRI_METRICS_TOKEN: metricsToken,
    DISTRI_STORAGE: join(folder, "storage"),
    DISTRI_TRUST_PROXY: "127.0.0.1",
    BETTER_AUTH_URL: origin,
    NODE_COMPILE_CACHE: join(folder, "compile-cache")
  }
  const url = isOnPostgres && Postgres.urlOf(await Postgres.servePostgres("disk"))
  const storageOf = (at: number) =>
    url
      ? { BENCH_POSTGRES: url, DISTRI_DATA: undefined }
      : { DISTRI_DATA: join(folder, `data-${at}`) }
  const nodes = addresses.map((address, at) =>
    makeNode(address, gateways[at]!, { ...shared, ...storageOf(at) })
  )
  await startProxy(folder, proxy!, gateways)
  await Promise.all(nodes.map((node) => node.start()))
  return { origin, nodes, variables }
}

const metricsToken = randomBytes(16).toString("hex")
const program = [
  "--import",
  new URL("../useCheckout.ts", import.meta.url).href,
  join(import.meta.dirname, "node.ts")
]

const makeNode = (
  address: string,
  gateway: string,
  variables: { DISTRI_DATA: string | undefined }
): Node => {
  const env = { ...process.env, ...variables, DISTRI_SELF: address, DISTRI_HTTP: gateway }
  let running: Launched
  const get = async (path: string, headers = {}) => {
    const reply = await fetch(`http://${gateway}${path}`, { headers })
    const text = await reply.text()
    return reply.ok ? text : undefined
  }
  return {
    address,
    start: async () => {
      const args = [...process.execArgv, ...program]
      running = await Programs.start(process.execPath, args, {
        name: address,
        env,
        stdio: withChannel,
        ...Programs.inOneGroup
      })
      while ((await get("/health/rollout").catch(() => undefined)) === undefined) {
        if (hasEnded(running.child)) throw new Error(`the node ${address} ended at its start`)
        await sleep(200)
      }
    },
    stop: (signal) => Programs.kill(running.child, signal),
    cpuMs: () => Programs.cpuUsByProgram()[address]! / 1000,
    residentMb: () => {
      const status = readFileSync(`/proc/${running.child.pid}/status`, "utf8")
      return Number(/VmRSS:\s+(\d+)/.exec(status)![1]) / 1024
    },
    isWritingSnapshot: () =>
      variables.DISTRI_DATA !== undefined &&
      readdirSync(variables.DISTRI_DATA).some((name) => /^(snapshot|new)-.*\.part$/.test(name)),
    probe: (request) => running.ask(request),
    gauge: async (name) => {
      const text = await get("/metrics", { authorization: `Bearer ${metricsToken}` })
      const series = (text ?? "").matchAll(new RegExp(`^${name}\\{.*${address}.*\\} (\\S+)`, "gm"))
      const values = Array.from(series, ([, value]) => Number(value))
      return values.length === 0 ? NaN : values.reduce((sum, value) => sum + value)
    }
  }
}

/** The configuration of docs/operating/proxy.md. */
const startProxy = (folder: string, listen: string, gateways: ReadonlyArray<string>) => {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
  writeFileSync(
    join(folder, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; error_log nginx.log;
    events { worker_connections 8000; }
    http {
      access_log off;
      ${temporary.map((name) => `${name}_temp_path ${name};`).join(" ")}
      upstream gateways {
        ${gateways.map((gateway) => `server ${gateway} max_fails=0;`).join(" ")}
        keepalive 32;
      }
      map $http_upgrade $connection_upgrade { default upgrade; "" ""; }
      server {
        listen ${listen};
        location / {
          proxy_pass http://gateways;
          proxy_http_version 1.1;
          proxy_connect_timeout 2s;
          proxy_set_header Host $http_host;
          proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
          proxy_set_header Upgrade $http_upgrade;
          proxy_set_header Connection $connection_upgrade;
        }
      }
    }`
  )
  return Programs.start("nginx", ["-p", folder, "-c", "nginx.conf", "-e", "stderr"], {
    env: { PATH: `${process.env["PATH"]}:/usr/sbin` },
    installHint: "apt-get install nginx-light",
    ...Programs.inOneGroup
  })
}

/** Runs `use` with a client that has the cloud's key. It is connected only that long, so it adds no load. */
export const asOperator = <A, E>(use: (client: Client["Service"]) => Effect.Effect<A, E>) => {
  const layer = Layer.provide(Client.layer(DistriNode.clientSettings()), DistriNode.layer)
  return Effect.runPromise(Effect.provide(Client.use(use), layer))
}

export const leaderOf = ({ nodes }: Cloud) =>
  Programs.pollUntil("a leader", async () => {
    const all = await asOperator((client) => Effect.delay(client.collectStats, "300 millis"))
    const replies = [...all.values()].filter(Result.isSuccess)
    const leader = Stats.leaderOf(replies.map(({ success }) => success))
    const node = nodes.find(({ address }) => address === leader?.address)
    return node && { node, term: leader!.term }
  })

/** The function that it returns gives each node's percentage of one core since. */
export const meter = ({ nodes }: Cloud) => {
  const beganMs = performance.now()
  const before = nodes.map((node) => node.cpuMs())
  return () =>
    nodes.map((node, at) => (100 * (node.cpuMs() - before[at]!)) / (performance.now() - beganMs))
}
