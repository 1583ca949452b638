/**
 * Machines for tests: network namespaces, each with an address of its own, joined by one bridge.
 *
 * They need root and `ip` of iproute2. Nothing of them touches the network of this machine.
 */
import type { TestContext } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { execFileSync, spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { capture, type Ended } from "./launch.ts"
import { skipOrFail } from "./missingProgram.ts"

const ip = (...args: ReadonlyArray<string>) => execFileSync("ip", args, { stdio: "pipe" })

const masquerade =
  'table ip nat { chain out { type nat hook postrouting priority srcnat; oifname "eth0" masquerade; }; }'

/** Why the command fails in a new namespace, if it does. */
const whyNot = (what: string, ...command: ReadonlyArray<string>): string | undefined => {
  const name = `distri-${process.pid}`
  try {
    ip("netns", "add", name)
    try {
      ip("netns", "exec", name, ...command)
    } finally {
      ip("netns", "del", name)
    }
    return undefined
  } catch (error) {
    const { message, stderr } = error as { readonly stderr?: Buffer; readonly message: string }
    return `${what} cannot be made here: ${String(stderr ?? message).trim()}`
  }
}

/** Why network namespaces are unavailable, or `undefined`. */
export const unavailable = whyNot(
  "network namespaces",
  "ip",
  "link",
  "add",
  "bridge",
  "type",
  "bridge"
)

/** The same for routers, which also need `nft` of nftables. */
export const noRouters = unavailable ?? whyNot("routers", "nft", masquerade)

const missing = (program: string, debianPackage: string) =>
  spawnSync(program, ["-V"]).error && `needs ${program}: apt-get install ${debianPackage}`

/**
 * Call it first in a test, outside its effect. If the machine forbids network namespaces, the test is skipped
 * in CI too, because installing a program would not help.
 */
export const skipIfUnavailable = (context: TestContext, { routers = false } = {}) => {
  if (process.platform === "linux") {
    skipOrFail(context, missing("ip", "iproute2"))
    if (routers) skipOrFail(context, missing("nft", "nftables"))
  }
  const refusal = routers ? noRouters : unavailable
  context.skip(refusal !== undefined, refusal)
}

export type { Ended }

export type Running = ReturnType<typeof capture>

export interface Host {
  /** Its name for `ip netns exec`. */
  readonly namespace: string
  /** Runs Node.js with these arguments there. */
  readonly node: (
    args: ReadonlyArray<string>,
    options: { readonly cwd: string; readonly env: Readonly<Record<string, string>> }
  ) => Running
  /** Makes it a router that translates addresses, and returns the machine `SUBNET.2` behind it. */
  readonly behind: (subnet: string) => Pick<Host, "node">
  /** Gives the machine another address, in the place of the one it has. */
  readonly move: (address: string) => void
  /** Disconnects or reconnects the machine's network. */
  readonly link: (state: "up" | "down") => void
}

export interface Network {
  readonly hosts: ReadonlyArray<Host>
  /** Sets the host names that all machines resolve. */
  readonly name: (names: Readonly<Record<string, string>>) => void
}

/** Not the settings of the tests themselves. */
const inherited = Object.fromEntries(
  ["PATH", "NODE_COMPILE_CACHE", "NODE_OPTIONS"].map((name) => [name, process.env[name]])
)

let made = 0

/** A machine for each address. They and their processes end with the scope. */
export const make = (
  addresses: ReadonlyArray<string>
): Effect.Effect<Network, never, Scope.Scope> => {
  const id = `distri-${process.pid}-${++made}`
  const processes: Array<Running> = []
  const namespaces = addresses.map((_, at) => `${id}-${at}`)
  const behind: Array<string> = []
  const nodeIn =
    (own: string): Host["node"] =>
    (args, { cwd, env }) => {
      const running = capture("ip", ["netns", "exec", own, process.execPath, ...args], {
        cwd,
        env: { ...inherited, ...env }
      })
      processes.push(running)
      return running
    }
  const start = Effect.sync(() => {
    ip("netns", "add", id)
    ip("-n", id, "link", "add", "bridge", "type", "bridge")
    ip("-n", id, "link", "set", "bridge", "up")
    const name = (names: Readonly<Record<string, string>>) => {
      const lines = Object.entries(names).map(([name, address]) => `${address} ${name}\n`)
      // `ip netns exec` puts this in the place of /etc/hosts.
      for (const own of namespaces)
        fs.writeFileSync(`/etc/netns/${own}/hosts`, ["127.0.0.1 localhost\n", ...lines].join(""))
    }
    const hosts = namespaces.map((own, at): Host => {
      let address = `${addresses[at]}/24`
      const port = `port${at}`
      ip("netns", "add", own)
      ip("-n", own, "link", "add", "eth0", "type", "veth", "peer", "name", port, "netns", id)
      ip("-n", id, "link", "set", port, "master", "bridge", "up")
      ip("-n", own, "addr", "add", address, "dev", "eth0")
      ip("-n", own, "link", "set", "eth0", "up")
      ip("-n", own, "link", "set", "lo", "up")
      fs.mkdirSync(`/etc/netns/${own}`, { recursive: true })
      return {
        namespace: own,
        node: nodeIn(own),
        behind: (subnet) => {
          const inner = `${own}-behind`
          ip("netns", "add", inner)
          behind.push(inner)
          ip(
            "-n",
            inner,
            "link",
            "add",
            "eth0",
            "type",
            "veth",
            "peer",
            "name",
            "lan",
            "netns",
            own
          )
          for (const [name, device, last] of [
            [own, "lan", 1],
            [inner, "eth0", 2]
          ] as const) {
            ip("-n", name, "addr", "add", `${subnet}.${last}/24`, "dev", device)
            ip("-n", name, "link", "set", device, "up")
          }
          ip("-n", inner, "route", "add", "default", "via", `${subnet}.1`)
          ip("netns", "exec", own, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
          ip("netns", "exec", own, "nft", masquerade)
          return { node: nodeIn(inner) }
        },
        move: (next) => {
          ip("-n", own, "addr", "del", address, "dev", "eth0")
          address = `${next}/24`
          ip("-n", own, "addr", "add", address, "dev", "eth0")
        },
        link: (state) => void ip("-n", id, "link", "set", port, state)
      }
    })
    name({})
    return { hosts, name }
  })
  return Effect.acquireRelease(start, () =>
    Effect.promise(async () => {
      for (const { process } of processes) process.kill()
      await Promise.all(processes.map(({ ended }) => ended))
      for (const name of [id, ...namespaces, ...behind]) {
        ip("netns", "del", name)
        fs.rmSync(`/etc/netns/${name}`, { recursive: true, force: true })
      }
    })
  )
}
