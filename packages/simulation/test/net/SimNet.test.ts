import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { ask, bytes, echo, makeTwo, outcome, text } from "./two.ts"

/** The delays on one link while another link carries the given number of packets. */
const delays = (others: number) => {
  const { kernel, net } = makeTwo(3, { delayMaxMs: 100 })
  const way = net.link("a", "b")
  return Array.from({ length: 20 }, () => {
    for (let other = 0; other < others; other++) net.link("b", "c").drawDelayMs(kernel.nowMs, 1)
    return way.drawDelayMs(kernel.nowMs, 1)
  })
}

describe("SimNet", () => {
  it("takes one round trip each to connect, to get a reply and to close", () => {
    const { dial, kernel, serve } = makeTwo()
    serve(echo)
    const { fiber } = dial(ask("hello"))
    kernel.runUntil(59)
    assert.strictEqual(outcome(fiber), "waits")
    kernel.runUntil(61)
    assert.strictEqual(outcome(fiber), "hello")
  })

  it("refuses a dial without a listener, and ignores a dial to a powered-off machine", () => {
    const { dial, hosts, kernel } = makeTwo()
    const refused = dial(ask("x"))
    kernel.runUntil(100)
    assert.strictEqual(
      outcome(refused.fiber),
      "cannot connect to 127.0.0.2:7400: nothing listens there"
    )
    hosts.right.isPoweredOff = true
    const lost = dial(ask("x"))
    kernel.runUntil(5_000)
    assert.strictEqual(outcome(lost.fiber), "waits")
    kernel.runUntil(6_000)
    assert.strictEqual(outcome(lost.fiber), "cannot connect to 127.0.0.2:7400: no answer within 5s")
  })

  it("retries a dial until the link is restored", () => {
    const { dial, kernel, serve, there } = makeTwo()
    serve(echo)
    there.cut(0)
    const { fiber } = dial(ask("late"))
    kernel.runUntil(2_900)
    there.restore(2_900)
    kernel.runUntil(3_100)
    assert.strictEqual(outcome(fiber), "late")
  })

  it("opens one connection even if the handshake is retried", () => {
    const { dial, kernel, net, serve } = makeTwo()
    let accepted = 0
    serve((connection) => Effect.suspend(() => (accepted++, echo(connection))))
    const back = net.link("right", "left")
    back.cut(0)
    const { fiber } = dial(ask("once"))
    kernel.runUntil(2_000)
    back.restore(2_000)
    kernel.runUntil(4_000)
    assert.strictEqual(outcome(fiber), "once")
    assert.strictEqual(accepted, 1)
  })

  it("delivers data sent during a partition in order when the partition ends", () => {
    const { dial, kernel, serve, there } = makeTwo()
    const arrived: Array<string> = []
    serve((connection) =>
      Effect.forever(Effect.map(connection.receive, (frames) => arrived.push(...frames.map(text))))
    )
    dial((connection) =>
      Effect.gen(function* () {
        for (const word of ["a", "b", "c", "d"]) {
          yield* connection.send(bytes(word))
          yield* Effect.sleep(100)
        }
        yield* Effect.never
      })
    )
    kernel.runUntil(150)
    there.cut(150)
    kernel.runUntil(1_000)
    assert.deepStrictEqual(arrived, ["a", "b"])
    there.restore(1_000)
    kernel.runUntil(3_000)
    assert.deepStrictEqual(arrived, ["a", "b", "c", "d"])
  })

  it("times out an unacknowledged sender, while the other side keeps waiting", () => {
    const { dial, kernel, serve, there } = makeTwo()
    const served: Array<string> = []
    serve((connection) =>
      Effect.tapError(Effect.forever(connection.receive), ({ message }) =>
        Effect.sync(() => served.push(message))
      )
    )
    const { fiber } = dial((connection) =>
      Effect.gen(function* () {
        yield* Effect.sleep(100)
        yield* connection.send(bytes("x"))
        yield* connection.receive
      })
    )
    kernel.runUntil(50)
    there.cut(50)
    kernel.runUntil(5_000)
    assert.strictEqual(outcome(fiber), "waits")
    kernel.runUntil(6_000)
    assert.strictEqual(outcome(fiber), "the connection to 127.0.0.2:7400 has ended: it was cut")
    there.restore(6_000)
    kernel.runUntil(600_000)
    assert.deepStrictEqual(served, [])
  })

  it("resets a sender whose peer has dropped the connection", () => {
    const { dial, kernel, net, serve } = makeTwo()
    serve((connection) => Effect.forever(connection.receive))
    const { fiber } = dial((connection) =>
      Effect.andThen(
        Effect.sleep(1_000),
        Effect.andThen(connection.send(bytes("x")), connection.receive)
      )
    )
    kernel.runUntil(100)
    for (const connection of net.connectionsBetween("left", "right"))
      connection.dropSilently(connection.server)
    kernel.runUntil(1_035)
    assert.strictEqual(outcome(fiber), "waits")
    kernel.runUntil(1_045)
    assert.match(outcome(fiber), /has ended: it was cut/)
  })

  it("delivers a random prefix of the data in flight at a reset", () => {
    const lengths = new Set<number>()
    for (let seed = 1; seed <= 20; seed++) {
      const { dial, kernel, net, serve } = makeTwo(seed)
      const arrived: Array<string> = []
      serve((connection) =>
        Effect.forever(
          Effect.map(connection.receive, (frames) => arrived.push(...frames.map(text)))
        )
      )
      const words = Array.from({ length: 20 }, (_, at) => `word ${at}`)
      const { fiber } = dial((connection) =>
        Effect.andThen(
          Effect.forEach(words, (word) => connection.send(bytes(word))),
          connection.receive
        )
      )
      kernel.runUntil(25)
      for (const connection of net.connectionsBetween("left", "right"))
        kernel.enter(() => connection.reset())
      kernel.runUntil(1_000)
      assert.deepStrictEqual(arrived, words.slice(0, arrived.length))
      assert.match(outcome(fiber), /has ended/)
      lengths.add(arrived.length)
    }
    assert.isAbove(lengths.size, 5)
  })

  it("delivers a killed process's written data, then closes its connections", () => {
    const { dial, hosts, kernel, net, serve } = makeTwo()
    const { process } = serve((connection) =>
      Effect.andThen(connection.send(bytes("last")), Effect.never)
    )
    const words: Array<string> = []
    const { fiber } = dial((connection) =>
      Effect.forever(Effect.map(connection.receive, (frames) => words.push(...frames.map(text))))
    )
    kernel.runUntil(20)
    process.end()
    net.onProcessEnd({ host: hosts.right, process })
    kernel.runUntil(100)
    assert.deepStrictEqual(words, ["last"])
    assert.match(outcome(fiber), /has ended: the other side ended it/)
  })

  it("leaves connections to a powered-off machine open until it restarts and resets them", () => {
    const { dial, hosts, kernel, net, serve } = makeTwo()
    const { process } = serve(echo)
    const { fiber } = dial((connection) =>
      Effect.andThen(Effect.sleep(60_000), ask("x")(connection))
    )
    kernel.runUntil(100)
    hosts.right.isPoweredOff = true
    process.end()
    net.onProcessEnd({ host: hosts.right, process })
    kernel.runUntil(59_000)
    assert.strictEqual(outcome(fiber), "waits")
    hosts.right.isPoweredOff = false
    kernel.runUntil(61_000)
    assert.match(outcome(fiber), /has ended: it was cut/)
  })

  it("limits the bandwidth of one direction", () => {
    const { dial, kernel, serve, there } = makeTwo()
    serve(echo)
    there.limitBandwidth(1, 0)
    const { fiber } = dial(ask("x".repeat(1_000)))
    kernel.runUntil(1_000)
    assert.strictEqual(outcome(fiber), "waits")
    kernel.runUntil(1_100)
    assert.strictEqual(outcome(fiber).length, 1_000)
  })

  it("[SIM5] neither loses nor reorders bytes under delays and splits", () => {
    const { dial, kernel, serve } = makeTwo(7, {
      delayMaxMs: 300,
      lossRatio: 0.2,
      resendMs: 1_000,
      splitRatio: 0.5
    })
    serve(echo)
    const words = Array.from({ length: 300 }, (_, at) => `${at}`.repeat(1 + (at % 40)))
    const { fiber } = dial((connection) =>
      Effect.gen(function* () {
        yield* Effect.forkChild(Effect.forEach(words, (word) => connection.send(bytes(word))))
        const back: Array<string> = []
        while (back.length < words.length) back.push(...(yield* connection.receive).map(text))
        return back.join(" ")
      })
    )
    kernel.runUntil(600_000)
    assert.strictEqual(outcome(fiber), words.join(" "))
  })

  it("[SIM6] draws the delays of each link independently", () => {
    assert.deepStrictEqual(delays(0), delays(3))
  })
})
