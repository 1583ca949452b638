import { assert, it } from "@effect/vitest"
import { AddressPool, ipOf } from "../../src/program/AddressPool.ts"
import { makeTwo } from "../net/two.ts"

const names = (prefix: string) => Array.from({ length: 250 }, (_, at) => `${prefix}${at + 1}`)

it("the largest cloud has two addresses per node, and shares none with a client", () => {
  const { addresses } = new AddressPool(makeTwo().net, names("n"))
  const ips = addresses.map((address) => address.split(":")[0])
  assert.deepStrictEqual(ips.slice(0, 250), names("n").map(ipOf))
  assert.strictEqual(new Set([...ips, ...names("c").map(ipOf)]).size, 750)
})
