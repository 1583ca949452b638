/**
 * Assigns addresses to nodes. Initially node n1 has the first address, n2 the second, and so on. The pool has
 * twice as many addresses as nodes, so that the `move` fault (`Fault.ts`), which restarts nodes at other
 * addresses, finds free ones.
 */
import { type Address, parse } from "@distri/core/transport/Address"
import * as Result from "effect/Result"
import type { Host } from "../net/Host.ts"
import type { SimNet } from "../net/SimNet.ts"

const port = 7400

/** The initial IP address of a machine. Clients (c1, c2, ...) have a separate subnet. */
export const ipOf = (name: string): string =>
  `127.0.${name.startsWith("n") ? 0 : 1}.${Number(name.slice(1))}`

export class AddressPool {
  private readonly net: SimNet
  /** Maps each node name to the index of its address in the pool. */
  private readonly indexByNode: Map<string, number>

  constructor(net: SimNet, nodes: ReadonlyArray<string>) {
    this.net = net
    this.indexByNode = new Map(nodes.map((name, number) => [name, number]))
  }

  /** All addresses of the pool. */
  get all(): ReadonlyArray<string> {
    return Array.from({ length: 2 * this.indexByNode.size }, (_, number) => addressAt(number))
  }

  of(node: string): string {
    return addressAt(this.indexByNode.get(node)!)
  }

  /** The addresses assigned to all nodes except `node`. */
  others(node: string): ReadonlyArray<string> {
    return [...this.indexByNode.keys()].filter((name) => name !== node).map((name) => this.of(name))
  }

  /**
   * Advances each node `by` positions in the pool. Returns false, and moves none, if a target address is in
   * use. With `isKilled`, the nodes lose power, so packets to the vacated addresses are dropped.
   */
  move(nodes: ReadonlyMap<string, Host>, by: number, isKilled: boolean): boolean {
    const { net, indexByNode } = this
    const staying = [...indexByNode.keys()].filter((name) => !nodes.has(name))
    const taken = new Set(staying.map((name) => indexByNode.get(name)))
    const moved = Array.from(nodes, ([name, host]) => {
      const from = indexByNode.get(name)!
      return { name, host, from, to: (from + by) % (2 * indexByNode.size) }
    })
    const vacated = new Set(isKilled ? moved.map(({ from }) => from) : [])
    const isFree = (number: number) =>
      !taken.has(number) && (vacated.has(number) || !net.listening.has(addressAt(number)))
    if (!moved.every(({ to }) => isFree(to))) return false
    for (const number of vacated) net.assignIp(ipAt(number))
    for (const { host, name, to } of moved) {
      indexByNode.set(name, to)
      net.assignIp(ipAt(to), host)
    }
    return true
  }
}

const ipAt = (number: number): string => `127.0.0.${number + 1}`

const addressAt = (number: number): Address => Result.getOrThrow(parse(`${ipAt(number)}:${port}`))
