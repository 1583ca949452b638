import { createHash, pbkdf2Sync, randomBytes, randomInt, scrypt } from "node:crypto"
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { epochMs } from "../../src/kernel/simClock.ts"
import * as Sim from "../../src/Sim.ts"
import * as Libraries from "./libraries.ts"

type Changes = Partial<Sim.Options<unknown, unknown>>

const savedSetTimeout = setTimeout

const simulate = (program: () => Promise<unknown>, changes: Changes = {}) =>
  Sim.run<unknown, unknown>({
    seed: 1,
    nodes: 1,
    clients: 1,
    node: () => Layer.empty,
    client: ({ call }) => call("program", Effect.promise(program)),
    ...changes
  })

const problems = async (program: () => Promise<unknown>, changes?: Changes) => {
  // A tick after each of its reports, Vitest puts back `process.nextTick`, also over the simulator's.
  await nextTurn()
  const { violations } = await Effect.runPromise(simulate(program, changes))
  return violations.map(({ rule, detail }) => `${rule}: ${detail}`).join("\n")
}

const resultOf = async <A>(program: () => Promise<A>, changes?: Changes): Promise<A> => {
  let result: A | undefined
  assert.strictEqual(await problems(async () => (result = await program()), changes), "")
  return result!
}

const globals = () => [
  setTimeout,
  sleep,
  Date,
  Date.now,
  Math.random,
  fetch,
  randomBytes,
  process.nextTick,
  crypto.subtle.digest,
  Promise.prototype.then
]

const randomValues = async () => {
  await sleep(Math.random() * 100)
  const bytes = crypto.getRandomValues(new Uint8Array(8))
  return [
    Date.now(),
    Math.random(),
    crypto.randomUUID(),
    randomBytes(8).join(),
    bytes.join(),
    randomInt(1e9)
  ]
}

const forever = async () => {
  while (true) await sleep(1)
}

describe("ordinary JavaScript", () => {
  it("[SIM13] runs microtasks and timers in order, in simulated time", async () => {
    const events = await resultOf(async () => {
      const log: Array<string> = []
      const start = performance.now()
      const note = (name: string) => () =>
        log.push(`${name} ${Math.round(performance.now() - start)}`)
      const interval = setInterval(note("interval"), 4_000)
      clearTimeout(Number(setTimeout(note("cleared"), 5)))
      const refreshed = setTimeout(note("refreshed"), 2_000).unref()
      AbortSignal.timeout(3_500).addEventListener("abort", note("abort"))
      setImmediate(note("immediate"))
      queueMicrotask(() =>
        process.nextTick(() => queueMicrotask(() => process.nextTick(note("tick"))))
      )
      await promisify(setTimeout)(1_000)
      refreshed.refresh()
      await Effect.runPromise(Effect.andThen(Effect.yieldNow, Effect.sleep(8_000)))
      clearInterval(interval)
      await sleep(9_000)
      assert.closeTo(new Date().getTime(), epochMs + 18_000, 100)
      assert.strictEqual(Number(process.hrtime.bigint() / 1_000_000_000n), 18)
      return log
    })
    assert.deepStrictEqual(events, [
      "tick 0",
      "immediate 0",
      "refreshed 3000",
      "abort 3500",
      "interval 4000",
      "interval 8000"
    ])
  })

  it("[SIM13] repeats a handler that uses five libraries", { tags: "long" }, async () => {
    for (const seed of [1, 2]) {
      const run = Sim.run(Libraries.options(seed))
      const [first, second] = await Effect.runPromise(Effect.all([run, run]))
      assert.deepStrictEqual(first.violations, [])
      assert.isTrue(first.history.some(({ outcome }) => outcome !== undefined))
      assert.deepStrictEqual([second.hash, second.history], [first.hash, first.history])
    }
  })

  it("[SIM14] runs no continuation of a paused or crashed process", async () => {
    const times: Array<number> = []
    let crashedAt = Infinity
    const node = () =>
      Layer.effectDiscard(
        Effect.sync(() =>
          setInterval(() => void Promise.resolve().then(() => times.push(performance.now())), 10)
        )
      )
    const noDevices = {
      services: () => Layer.empty,
      onEnd: () => void (crashedAt = Math.min(crashedAt, times.length))
    }
    await resultOf(() => sleep(900), {
      node,
      hardware: () => noDevices,
      livenessPhase: 0,
      canLose: () => true,
      faults: [
        { kind: "pause", at: 200, forMs: 200, node: "n1" },
        {
          kind: "crash",
          at: 600,
          node: "n1",
          afterTasks: 2,
          downMs: 5_000,
          isSilent: false,
          losesDisk: false
        }
      ]
    })
    assert.isEmpty(times.filter((ms) => ms > 200 && ms < 400))
    assert.isNotEmpty(times.filter((ms) => ms > 400))
    assert.strictEqual(times.length, crashedAt)
  })

  it("[SIM15] keeps concurrent runs and the test's own code apart", async () => {
    const alone = [await resultOf(randomValues), await resultOf(randomValues, { seed: 2 })]
    const [first, second, realMs] = await Promise.all([
      resultOf(randomValues),
      resultOf(randomValues, { seed: 2 }),
      new Promise<number>((resolve) => setImmediate(() => resolve(Date.now())))
    ])
    assert.deepStrictEqual([first, second], alone)
    assert.closeTo(realMs, Date.now(), 60_000)
    first.forEach((value, index) => assert.notStrictEqual(value, second[index]))
  })

  it("[SIM15] restores the globals after a defect, an interruption and a budget", async () => {
    const before = globals()
    const check = [{ ...Sim.noStalls, problem: () => assert.fail("a defect") }]
    assert.strictEqual(
      (await Effect.runPromiseExit(simulate(randomValues, { check })))._tag,
      "Failure"
    )
    assert.deepStrictEqual(globals(), before)
    const endless = simulate(forever, { duration: "100 days" })
    await Effect.runPromise(Effect.race(endless, Effect.repeat(Effect.yieldNow, { times: 20 })))
    assert.deepStrictEqual(globals(), before)
    assert.match(await problems(forever, { budget: { eventsMax: 100 } }), /^BudgetExceeded/)
    assert.deepStrictEqual(globals(), before)
  })

  it("[SIM15] a timer function that was saved in one run serves the next", async () => {
    const saved = await resultOf(async () => setTimeout)
    await resultOf(() => new Promise((resolve) => saved(resolve, 30_000)))
  })

  it("[SIM16] computes cryptography in no simulated time, with at most 100 iterations", async () => {
    const salt = new Uint8Array(8)
    const result = await resultOf(async () => {
      const start = performance.now()
      const key = await crypto.subtle.importKey("raw", salt, "PBKDF2", false, ["deriveBits"])
      const algorithm = { name: "PBKDF2", hash: "SHA-256", salt, iterations: 600_000 }
      const bits = await Promise.all([
        crypto.subtle.deriveBits(algorithm, key, 128),
        crypto.subtle.digest("SHA-1", salt)
      ])
      const refusal = await crypto.subtle.digest("none", salt).catch(({ name }) => name)
      await new Promise((resolve) => scrypt("a", "b", 8, { N: 2 }, resolve))
      return [...bits.map((bytes) => Buffer.from(bytes)), refusal, performance.now() - start]
    })
    assert.deepStrictEqual(result, [
      pbkdf2Sync(salt, salt, 100, 16, "sha256"),
      createHash("sha1").update(salt).digest(),
      "NotSupportedError",
      0
    ])
  })

  it("[SIM17] loses requests and responses of fetch only in a run with faults", async () => {
    const count = async (faults: ReadonlyArray<Sim.Fault>) => {
      let served = 0
      const ask = () =>
        fetch("https://shop.invalid").then(
          (response) => response.text(),
          () => "lost"
        )
      const answers = await resultOf(() => Promise.all(Array.from({ length: 200 }, ask)), {
        faults,
        fetch: () => (served++, new Response("ok"))
      })
      return { served, answered: answers.filter((text) => text === "ok").length }
    }
    assert.deepStrictEqual(await count([]), { served: 200, answered: 200 })
    const { served, answered } = await count([{ kind: "pause", at: 1, forMs: 1, node: "n1" }])
    assert.isBelow(served, 200)
    assert.isBelow(answered, served)
  })

  it("[SIM17] refuses fetch without the option, even if the program catches the error", async () => {
    const text = await problems(() => fetch("https://shop.invalid/a").catch(() => {}))
    assert.match(text, /^Stray: c1 fetches https:\/\/shop.invalid\/a, .* option fetch/)
  })

  it.each<[RegExp, () => unknown]>([
    [
      /^Thrown: c1 did not handle a rejected promise: Error: no/,
      () => Promise.reject(new Error("no"))
    ],
    [/^Thrown: a task of c1 threw: AssertionError: no/, () => setTimeout(() => assert.fail("no"))],
    [
      /^Thrown: a task of c1 threw: AssertionError: no/,
      () => process.nextTick(() => assert.fail("no"))
    ],
    [
      /^Livelock: 1000 microtasks in a row .* in c1/,
      async () => {
        while (true) await Promise.resolve()
      }
    ],
    [
      /^Livelock: 1000 microtasks/,
      function again() {
        process.nextTick(again)
      }
    ],
    [/^Stray: the program started a real timer/, () => savedSetTimeout(() => {}, 1)]
  ])("[SIM18] reports %s", async (expected, start) => {
    const program = () => (start(), sleep(10))
    assert.match(await problems(program, { budget: { instantMax: 1_000 } }), expected)
  })

  it("runs a program without promises under Effect.runSync, with the same hash", async () => {
    const run = simulate(forever, { client: () => Effect.sleep(100) })
    assert.deepStrictEqual(Effect.runSync(run), await Effect.runPromise(run))
  })
})
