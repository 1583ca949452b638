/**
 * The network of a run: hosts, links, listeners and connections. Every packet is a timer of `SimKernel`. The
 * network fails only through injected faults (SIM5).
 */
import type * as Address from "@distri/rpc/transport/Address"
import type { SimKernel } from "../kernel/SimKernel.ts"
import { SimProcess } from "../kernel/SimProcess.ts"
import type { Host } from "./Host.ts"
import { Link } from "./Link.ts"
import type { NetProfile } from "./NetProfile.ts"
import { type Endpoint, SimConnection, type Side } from "./SimConnection.ts"

/** A process that accepts connections at an address. */
export interface Listener extends Endpoint {
  readonly onConnection: (connection: SimConnection, side: Side) => void
}

export class SimNet {
  /** A pseudo-process that owns the timers that must survive a crash, such as those of packets and faults. */
  readonly process: SimProcess
  readonly listeners = new Map<Address.Address, Listener>()
  private readonly seed: number
  private readonly profile: NetProfile
  /** Keyed by IP address. */
  private readonly hosts = new Map<string, Host>()
  private readonly links = new Map<string, Link>()
  private readonly connections = new Set<SimConnection>()
  private nextEphemeralPort = 49_152

  constructor(kernel: SimKernel, seed: number, profile: NetProfile) {
    this.process = new SimProcess(kernel, "network", 0)
    this.seed = seed
    this.profile = profile
  }

  get kernel(): SimKernel {
    return this.process.kernel
  }

  addHost(name: string, ip: string): Host {
    const host: Host = { name, isPoweredOff: false }
    this.hosts.set(ip, host)
    return host
  }

  /**
   * Assigns `ip` to `host`, in addition to its other addresses. The default is a host without power, so that
   * packets to `ip` are dropped.
   */
  assignIp(ip: string, host: Host = { name: ip, isPoweredOff: true }): void {
    this.hosts.set(ip, host)
  }

  hostAt(ip: string): Host | undefined {
    return this.hosts.get(ip)
  }

  allocatePort(): number {
    return this.nextEphemeralPort++
  }

  /** The one-way link between two hosts, by name. It is created on first use. */
  link(from: string, to: string): Link {
    const name = `${from}>${to}`
    let link = this.links.get(name)
    if (link === undefined) {
      const id = this.links.size
      link = new Link(this.seed, name, id, this.profile)
      this.links.set(name, link)
    }
    return link
  }

  connect(from: Endpoint, to: Endpoint): SimConnection {
    const links = [
      this.link(from.host.name, to.host.name),
      this.link(to.host.name, from.host.name)
    ] as const
    const connection = new SimConnection(this.process, from, to, links)
    for (const existing of this.connections)
      if (existing.isFullyClosed) this.connections.delete(existing)
    this.connections.add(connection)
    return connection
  }

  /** The connections between two hosts that are open on at least one side. */
  connectionsBetween(hostA: string, hostB: string): ReadonlyArray<SimConnection> {
    return [...this.connections].filter(({ isFullyClosed, client, server }) => {
      const names = [client.host.name, server.host.name]
      return !isFullyClosed && names.includes(hostA) && names.includes(hostB)
    })
  }

  /**
   * Removes the listeners of an ended process and closes its connections, silently if its host lost power.
   */
  onProcessEnd({ host, process }: Endpoint): void {
    for (const [address, { process: owner }] of this.listeners) {
      if (owner === process) this.listeners.delete(address)
    }
    for (const connection of this.connections) {
      const side = connection.sideOf(process)
      if (side === undefined) continue
      if (host.isPoweredOff) connection.powerOff(side)
      else connection.close(side)
    }
  }
}
