/**
 * Assigns addresses to nodes. Initially n1 has the first address, n2 the second, and so on. The pool has
 * twice as many addresses as nodes, so that the `move` fault finds free ones.
 */
import { type Address, parse } from "@distri/core/transport/Address"
import * as Result from "effect/Result"
import type { Host } from "../net/Host.ts"
import type { SimNet } from "../net/SimNet.ts"

const port = 7400

/** The initial IP address of a machine. Clients have a separate subnet. */
export const ipOf = (name: string): string =>
  `127.0.${name.startsWith("n") ? 0 : 1}.${Number(name.slice(1))}`

export class AddressPool {
  private readonly net: SimNet
  /** Maps each node name to the index of its address in the pool. */
  private readonly numbers: Map<string, number>

  constructor(net: SimNet, nodes: ReadonlyArray<string>) {
    this.net = net
    this.numbers = new Map(nodes.map((name, number) => [name, number]))
  }

  /** All addresses of the pool. */
  get all(): ReadonlyArray<string> {
    return Array.from({ length: 2 * this.numbers.size }, (_, number) => addressAt(number))
  }

  of(node: string): string {
    return addressAt(this.numbers.get(node)!)
  }

  /** The addresses assigned to all nodes except `node`. */
  others(node: string): ReadonlyArray<string> {
    return [...this.numbers.keys()].filter((name) => name !== node).map((name) => this.of(name))
  }

  /**
   * Advances each node `by` positions in the pool. Returns false, and moves none, if a target address is in
   * use. With `isKilled`, packets to the vacated addresses are dropped.
   */
  move(nodes: ReadonlyMap<string, Host>, by: number, isKilled: boolean): boolean {
    const { net, numbers } = this
    const staying = [...numbers.keys()].filter((name) => !nodes.has(name))
    const taken = new Set(staying.map((name) => numbers.get(name)))
    const moved = Array.from(nodes, ([name, host]) => {
      const from = numbers.get(name)!
      return { name, host, from, to: (from + by) % (2 * numbers.size) }
    })
    const left = new Set(isKilled ? moved.map(({ from }) => from) : [])
    const isFree = (number: number) =>
      !taken.has(number) && (left.has(number) || !net.listening.has(addressAt(number)))
    if (!moved.every(({ to }) => isFree(to))) return false
    for (const number of left) net.assignIp(ipAt(number))
    for (const { host, name, to } of moved) {
      numbers.set(name, to)
      net.assignIp(ipAt(to), host)
    }
    return true
  }
}

const ipAt = (number: number): string => `127.0.0.${number + 1}`

const addressAt = (number: number): Address => Result.getOrThrow(parse(`${ipAt(number)}:${port}`))
