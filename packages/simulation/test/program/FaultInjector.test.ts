import { assert, it } from "@effect/vitest"
import { AddressPool } from "../../src/program/AddressPool.ts"
import { FaultInjector } from "../../src/program/FaultInjector.ts"
import { Journal } from "../../src/program/Journal.ts"
import { makeTwo } from "../net/two.ts"

const slow = (at: number, forMs: number, bytesPerSecond: number) =>
  ({ kind: "slowLink", from: "left", to: "right", extraMs: 0, at, forMs, bytesPerSecond }) as const

it("a link has the lowest bandwidth of the slowLink faults that are active on it", () => {
  const { kernel, net } = makeTwo()
  const plan = [slow(0, 2000, 1000), slow(1000, 9000, 2000)]
  const faults = new FaultInjector(
    net,
    new Journal(kernel),
    new Map(),
    new AddressPool(net, []),
    plan,
    undefined
  )
  const delayAt = (ms: number) => {
    kernel.runUntil(ms)
    return net.link("left", "right").drawDelayMs(ms, 100)
  }
  assert.deepStrictEqual([500, 1500, 2500].map(delayAt), [110, 110, 60])
  faults.heal()
  assert.strictEqual(delayAt(3500), 10)
})
