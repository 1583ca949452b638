/** Sends bad and costly requests to a node and a gateway: `pnpm fuzz --minutes 10`. See `--help`. */
import { Client } from "@distri/core"
import { Context, Effect, Layer, Logger } from "effect"
import { type ChildProcess, fork } from "node:child_process"
import { setTimeout as sleep } from "node:timers/promises"
import { parseArgs } from "node:util"
import * as Hang from "../../../harness/hang.ts"
import { DistriNode } from "../../../node/src/index.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import * as GatewayClient from "../../src/GatewayClient.ts"
import { generate, type Request, smallCall, type Targets } from "./requests.ts"
import type { Report } from "./server.ts"

const help = `Starts a node and a gateway on loopback, each with a heap of 256 MiB, and sends them generated requests.

  pnpm fuzz [options]

  --minutes N   how long (1)
  --seed N      draws the requests (random)
  --round N     only this round of the seed; a finding names it
  --slow-ms N   the longest time for an answer, without waits for a CPU (1000)
  --verbose     prints each round
  --help

A round sends one request, or up to 40 copies at once: typed, by name, as raw frames, over HTTP or the
WebSocket; deep, wide, with long numbers, or with changed bytes. The status is 1 if a process ends, an answer
is late or missing, or a request gets status 500, ServiceFailed or a defect.

Copies of more than 1 MiB together are a flood, and queue behind each other. There the time limit holds from
one answer to the next, and for the small calls that another client makes meanwhile.
`

const complain = (problem: string): never => {
  process.stderr.write(`${problem}\n`)
  process.exit(2)
}

const parsed = () => {
  try {
    return parseArgs({
      options: {
        minutes: { type: "string", default: "1" },
        seed: { type: "string", default: String(Math.floor(Math.random() * 1e9)) },
        round: { type: "string" },
        "slow-ms": { type: "string", default: "1000" },
        verbose: { type: "boolean", default: false },
        help: { type: "boolean", default: false }
      }
    }).values
  } catch (cause) {
    return complain(`${(cause as Error).message.split(".")[0]}; --help lists all options`)
  }
}

const values = parsed()
if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}

const numberOf = (name: "minutes" | "seed" | "round" | "slow-ms") => {
  const number = Number(values[name])
  return Number.isFinite(number) && number >= 0
    ? number
    : complain(`--${name} takes a number of 0 or more, not ${JSON.stringify(values[name])}`)
}
const [minutes, seed, slowMs] = [numberOf("minutes"), numberOf("seed"), numberOf("slow-ms")]
const onlyRound = values.round === undefined ? undefined : numberOf("round")

const print = (line: string) => process.stdout.write(`${line}\n`)
const totals = { requests: 0, findings: 0, slowestMs: 0, busiestMs: 0 }
const outcomes = new Map<string, number>()
const children: Array<ChildProcess> = []
let current = { round: 0, title: "the start", busyMs: 0 }

const reportFinding = (finding: string) => {
  totals.findings++
  print(
    `FOUND in ${current.title}: ${finding}\n  pnpm fuzz --seed ${seed} --round ${current.round}`
  )
}

const finish = (): never => {
  for (const child of children) child.removeAllListeners("exit").kill("SIGKILL")
  print(
    `outcomes: ${Array.from(outcomes, (entry) => entry.join(" × "))
      .toSorted()
      .join(", ")}`
  )
  print(`${progress()}; ${totals.findings === 0 ? "passed" : "FAILED"}`)
  return process.exit(totals.findings === 0 ? 0 : 1)
}

const progress = () =>
  `${totals.requests} requests, ${totals.findings} findings, slowest answer ${Math.round(totals.slowestMs)} ms, longest turn of an event loop ${Math.round(totals.busiestMs)} ms of CPU`

/** Returns the address of the process. */
const start = (name: string, ...args: Array<string>) =>
  new Promise<string>((resolve) => {
    const child = fork(new URL("server.ts", import.meta.url), args, {
      execArgv: ["--max-old-space-size=256"],
      silent: true
    })
    children.push(child)
    let log = ""
    for (const output of [child.stdout!, child.stderr!])
      output.on("data", (data) => {
        log = (log + data).slice(-4000)
        if (values.verbose || onlyRound !== undefined) process.stdout.write(data)
      })
    child.on("exit", (code, signal) => {
      reportFinding(`the ${name} ended (${signal ?? code}); its last output:\n${log}`)
      finish()
    })
    child.on("message", (report: Report) => {
      if ("address" in report) return resolve(report.address)
      current.busyMs = Math.max(current.busyMs, report.busyMs)
      totals.busiestMs = Math.max(totals.busiestMs, report.busyMs)
    })
  })

interface Answer {
  readonly outcome: string
  readonly ms: number
}

const nowMs = Hang.startStopwatch()

const timed = async ({ send }: Pick<Request, "send">, copies = 1) => {
  const startedMs = nowMs()
  const outcome = await Effect.promise(() => send()).pipe(
    Hang.timeoutOrElse({
      duration: (10 + copies) * slowMs,
      orElse: () => Effect.succeed("no answer")
    }),
    Effect.runPromise
  )
  return { outcome, ms: nowMs() - startedMs }
}

/** The copies of a round have at most this many bytes together. */
const roundBytesMax = 40 * 2 ** 20

const floodBytesMin = 2 ** 20

/** Times each answer of a flood from the one before it, and adds those of small calls that are made meanwhile. */
const duringFlood = async (sent: Promise<Array<Answer>>, targets: Targets) => {
  const small: Array<Answer> = []
  do small.push(await timed(smallCall(targets)))
  while ((await Promise.race([sent, sleep(50)])) === undefined)
  const answers = (await sent).toSorted((one, other) => one.ms - other.ms)
  return small.concat(
    answers.map(({ ms, outcome }, at) => ({ outcome, ms: ms - (answers[at - 1]?.ms ?? 0) }))
  )
}

const runRound = async (round: number, targets: Targets) => {
  const random = new Random(seed, `round ${round}`)
  const request = generate(random, targets)
  const copies = random.chance(0.1) ? Math.min(40, Math.ceil(roundBytesMax / request.bytes)) : 1
  current = { round, title: `${copies} × ${request.title}, ${request.bytes} bytes`, busyMs: 0 }
  const isFlood = copies > 1 && copies * request.bytes > floodBytesMin
  const sent = Promise.all(Array.from({ length: copies }, () => timed(request, copies)))
  const answers = await (isFlood ? duringFlood(sent, targets) : sent)
  const slowestMs = Math.round(Math.max(...answers.map(({ ms }) => ms)))
  totals.requests += answers.length
  totals.slowestMs = Math.max(totals.slowestMs, slowestMs)
  for (const { outcome } of answers) {
    const kind = outcome.split(":")[0]!
    outcomes.set(kind, (outcomes.get(kind) ?? 0) + 1)
  }
  const distinct = [...new Set(answers.map(({ outcome }) => outcome))]
  const summary = `${distinct} after ${slowestMs} ms (longest turn: ${Math.round(current.busyMs)} ms of CPU)`
  const isWrong = distinct.some((outcome) => /^(500|ServiceFailed|defect|no answer)/.test(outcome))
  if (isWrong || slowestMs > slowMs) reportFinding(summary)
  else if (values.verbose || onlyRound !== undefined)
    print(`${round}: ${current.title}: ${summary}`)
}

const fuzz = async (targets: Targets) => {
  if (onlyRound !== undefined) return runRound(onlyRound, targets)
  const startedMs = performance.now()
  const seconds = () => (performance.now() - startedMs) / 1000
  setInterval(() => print(`${Math.round(seconds())} s: ${progress()}`), 10_000)
  for (let round = 0; seconds() < 60 * minutes; round++) await runRound(round, targets)
}

const clientOf = <E, R>(layer: Layer.Layer<Client, E, R>) =>
  Effect.map(Layer.build(Layer.fresh(layer)), Context.get(Client))

print(`seed ${seed}`)
const node = await start("node")
const gateway = await start("gateway", node)
await Effect.gen(function* () {
  const direct = yield* clientOf(Client.layer({ seeds: [node] }))
  const overWebSocket = yield* clientOf(GatewayClient.layer({ url: gateway }))
  yield* Effect.promise(() => fuzz({ node, gateway, clients: [direct, overWebSocket] }))
  finish()
}).pipe(Effect.scoped, Effect.provide([DistriNode.layer, Logger.layer([])]), Effect.runPromise)
