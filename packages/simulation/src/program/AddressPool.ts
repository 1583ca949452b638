/**
 * Assigns addresses to nodes. Initially node n1 has the first address, n2 the second, and so on. The pool has
 * twice as many addresses as nodes, so that the `move` fault (`Fault.ts`), which restarts nodes at other
 * addresses, finds free ones.
 */
import { type Address, parse } from "@distri/rpc/transport/Address"
import * as Result from "effect/Result"
import type { Host } from "../net/Host.ts"
import type { SimNet } from "../net/SimNet.ts"

const port = 7400

/** The initial IP address of a machine: 127.0.0.x for node nx, and 127.0.1.x for client cx. */
export const ipOf = (name: string): string =>
  `127.0.${name.startsWith("n") ? 0 : 1}.${Number(name.slice(1))}`

export class AddressPool {
  private readonly net: SimNet
  /** Maps each node name to the index of its address in the pool. */
  private readonly indexByNode: Map<string, number>

  constructor(net: SimNet, nodes: ReadonlyArray<string>) {
    this.net = net
    this.indexByNode = new Map(nodes.map((name, index) => [name, index]))
  }

  /** All addresses of the pool. */
  get addresses(): ReadonlyArray<string> {
    return Array.from({ length: 2 * this.indexByNode.size }, (_, index) => addressAt(index))
  }

  addressOf(node: string): string {
    return addressAt(this.indexByNode.get(node)!)
  }

  /** The addresses assigned to all nodes except `node`. */
  otherAddresses(node: string): ReadonlyArray<string> {
    return [...this.indexByNode.keys()]
      .filter((name) => name !== node)
      .map((name) => this.addressOf(name))
  }

  /**
   * Moves each node `offset` positions forward in the pool, wrapping around. Returns false, and moves none,
   * if a target address is in use. `isKilled` means that the nodes lose power: their old addresses are free
   * at once, and packets to an old address are dropped unless another node takes it.
   */
  move(nodes: ReadonlyMap<string, Host>, offset: number, isKilled: boolean): boolean {
    const { net, indexByNode } = this
    const otherNodes = [...indexByNode.keys()].filter((name) => !nodes.has(name))
    const indexesOfOthers = new Set(otherNodes.map((name) => indexByNode.get(name)))
    const moves = Array.from(nodes, ([name, host]) => {
      const from = indexByNode.get(name)!
      return { name, host, from, to: (from + offset) % (2 * indexByNode.size) }
    })
    const vacatedIndexes = new Set(isKilled ? moves.map(({ from }) => from) : [])
    const isFree = (index: number) =>
      !indexesOfOthers.has(index) &&
      (vacatedIndexes.has(index) || !net.listeners.has(addressAt(index)))
    if (!moves.every(({ to }) => isFree(to))) return false
    // If no host is given, `assignIp` uses a powered-off one.
    for (const index of vacatedIndexes) net.assignIp(ipAt(index))
    for (const { host, name, to } of moves) {
      indexByNode.set(name, to)
      net.assignIp(ipAt(to), host)
    }
    return true
  }
}

/** The pool takes 250 addresses from 127.0.0, and the rest from 127.0.2, because clients have 127.0.1. */
const ipAt = (index: number): string =>
  index < 250 ? `127.0.0.${index + 1}` : `127.0.2.${index - 249}`

const addressAt = (index: number): Address => Result.getOrThrow(parse(`${ipAt(index)}:${port}`))
