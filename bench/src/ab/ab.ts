/**
 * `pnpm bench ab`: compares checkouts of Distri, and the rivals, by the processor time of one request.
 *
 * All get the same number of requests, so they are equally warm and hold the same data. That shows a gain of a
 * tenth, which rates over a second do not.
 */
import { existsSync } from "node:fs"
import { join, relative, resolve } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { type Benchmark, contenderUrl, type Load } from "../Benchmark.ts"
import { routes } from "../conduit/conduit.ts"
import { choose, exitWithError, exitWithHelp, integerOf, parseFlags } from "../flags.ts"
import { type Runner, runRounds, startRunner } from "../harness.ts"
import { times } from "../limits/operations.ts"
import { cpuByServer, extraMetric, perSecond, serversCpu } from "../metrics.ts"
import { describeNodes, type NodeCount, nodeCounts } from "../site/Site.ts"
import { formatTable } from "../summary.ts"
import { transfers } from "../transfers/transfers.ts"
import * as Perf from "./perf.ts"

const usage = `Compares checkouts of Distri, and the rivals, by the processor time of one request in all servers.

  pnpm bench ab CONTENDER... [options]
  pnpm bench ab new=. old=../base hono --tasks "one article,favourite"

Contenders:

  NAME=FOLDER      the nodes of a checkout. Flags for Node.js may follow: big=.:--max-semi-space-size=64
  hono             Hono with one PostgreSQL server: the rival of one node, for tasks over HTTP
  standbys         the same with two standbys, one of which must sync: the rival of three nodes

Options:

  --tasks A,B      default: one article,list by tag,favourite,comment
                   over HTTP, Conduit: list, list by tag, feed, one article, favourite, comment
                   over HTTP, transfers: even, hot
                   from a client: query, mutation, echo (in memory), add (on disks)
                   from a client, without and with a history: update, recorded update
                   one of the 20 calls of db in a request: db.add, db.update, db.get
                   the same with access rules and a reference: ruled db.add, ruled db.update, ruled db.get
  --nodes N,M      1, 3 or both, in turn. Default: those of the named rivals, or else 3
  --operations N   requests of one run (2500)
  --warm N         requests before the rounds, rounded up to whole runs (10000)
  --rounds N       measured rounds, in which the contenders take turns (5)
  --connections N  requests in flight (64)
  --articles N     of Conduit (5000)
  --own-clients    each checkout is called by its own client, which decides the node that serves a call.
                   By default, all are called by the client of this checkout
  --curve          measures the warm-up instead; only for tasks over HTTP. A round restarts the servers in
                   turn. The table has the time of one start, and the processor time in each run after it
  --perf FOLDER    records one more run of each checkout, for \`pnpm bench stages\`
  --help

The tables show medians. A ratio says how many times better the first contender is. The exit status is 1 if
an option is wrong or a contender fails. Needs Linux.
`

const text = (value: string) => ({ type: "string", default: value }) as const

/** Each rival runs only beside the number of nodes that has the same durability. */
const rivals = new Map<string, NodeCount>([
  ["hono", 1],
  ["standbys", 3]
])

const chooseNodeCounts = (list: string | undefined, contenders: ReadonlyArray<string>) => {
  const named = [...rivals].filter(([rival]) => contenders.includes(rival))
  const byDefault = named.map(([, nodes]) => nodes).join() || "3"
  const isChosen = choose("number of nodes", list ?? byDefault, nodeCounts.map(String))
  for (const [rival, nodes] of named)
    if (!isChosen(String(nodes))) exitWithError(`${rival} is the rival of --nodes ${nodes}`)
  return nodeCounts.filter((nodes) => isChosen(String(nodes)))
}

const parseOptions = (args: ReadonlyArray<string>) => {
  const { positionals, values: flags } = parseFlags({
    args,
    allowPositionals: true,
    options: {
      tasks: text("one article,list by tag,favourite,comment"),
      operations: text("2500"),
      warm: text("10000"),
      rounds: text("5"),
      connections: text("64"),
      articles: text("5000"),
      nodes: { type: "string" },
      "own-clients": { type: "boolean" },
      curve: { type: "boolean" },
      perf: { type: "string" },
      help: { type: "boolean" }
    }
  })
  if (flags.help) exitWithHelp(usage)
  const names = new Set(positionals.map((each) => each.split("=")[0]))
  if (names.size === 0) exitWithError("name the contenders, as in: new=. old=../base hono")
  if (names.size < positionals.length) exitWithError("two contenders have the same name")
  const operations = integerOf("operations", flags.operations)
  return {
    ...flags,
    contenders: positionals,
    nodes: chooseNodeCounts(flags.nodes, positionals),
    operations,
    warmUpRuns: Math.ceil(integerOf("warm", flags.warm, flags.curve ? 1 : 0) / operations),
    rounds: integerOf("rounds", flags.rounds),
    inFlight: integerOf("connections", flags.connections),
    articles: integerOf("articles", flags.articles, 1000)
  }
}
type Options = ReturnType<typeof parseOptions>

/** Tasks that share their processes. */
interface Suite extends Pick<Benchmark, "title" | "tasks" | "contenders"> {
  /** Shown before the usual ones. */
  readonly metrics?: Benchmark["metrics"]
  /** Whether its nodes run this checkout's program, on the packages of the contender's. */
  readonly usesOwnProgram?: boolean
}

const calls = [
  ["query", "../functions/calls", { task: "linearizable" }],
  ["mutation", "../functions/calls", { task: "mutation" }],
  ["update", "../history/calls", { task: "plain" }],
  ["recorded update", "../history/calls", { task: "recorded" }],
  ["echo", "../functions/calls", { task: "service" }],
  ["add", "../log/distri", {}]
] as const

const callSuites = (nodes: NodeCount) =>
  calls.map(([task, file, options]): Suite => ({
    title: `Calls of ${describeNodes(nodes)}`,
    tasks: [task],
    contenders: [
      ["distri", contenderUrl(import.meta.url, file, { ...options, nodes: String(nodes) })]
    ]
  }))

const dbSuite = (nodes: NodeCount): Suite => ({
  title: `Calls of db on ${describeNodes(nodes)}`,
  tasks: ["add", "update", "get"].flatMap((method) => [`db.${method}`, `ruled db.${method}`]),
  contenders: [["distri", contenderUrl(import.meta.url, "db/calls", { nodes: String(nodes) })]],
  metrics: [extraMetric("handlerUs", "us in the handler", "less")],
  usesOwnProgram: true
})

const suitesOf = (nodes: NodeCount, options: Options): ReadonlyArray<Suite> => {
  const all: ReadonlyArray<Suite> = [
    ...[routes(nodes, options.articles), transfers(nodes)].map((it) => ({ ...it, metrics: [] })),
    ...(options.curve ? [] : [...callSuites(nodes), dbSuite(nodes)])
  ]
  const contenders = options.contenders.filter((word) => (rivals.get(word) ?? nodes) === nodes)
  const known = all.flatMap(({ tasks }) => tasks!)
  const isTask = choose(options.curve ? "curve of" : "task", options.tasks, known)
  return all
    .map((suite) => ({ ...suite, tasks: suite.tasks!.filter(isTask) }))
    .filter(({ tasks }) => tasks.length > 0)
    .map((suite) => ({
      ...suite,
      contenders: contenders.map((each) => contenderOf(each, suite, options))
    }))
}

export const ab = async (args: ReadonlyArray<string>): Promise<void> => {
  const options = parseOptions(args)
  if (options.perf !== undefined && options.nodes.length > 1)
    exitWithError("--perf records one number of nodes at a time")
  const suites = options.nodes.flatMap((nodes) => suitesOf(nodes, options))
  try {
    if (options.perf !== undefined) Perf.prepare(options.perf)
    for (const suite of suites) await measure(suite, options)
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`)
    process.exitCode = 1
  }
}

const root = join(import.meta.dirname, "../..")

const contenderOf = (word: string, suite: Suite, options: Options) => {
  const { contenders, tasks, usesOwnProgram } = suite
  if (rivals.has(word)) {
    const rival = contenders[1]
    return [word, rival?.[1] ?? exitWithError(`${word} has no task ${tasks![0]}`)] as const
  }
  const [, name, place] =
    /^([\w.-]+)=(.+)$/.exec(word) ??
    exitWithError(`a contender is NAME=FOLDER, hono or standbys, not ${word}`)
  const [folder, ...flags] = place!.split(/:(?=--)/)
  const checkout = resolve(folder!)
  const has = (path: string) => existsSync(join(checkout, path))
  const module = new URL(contenders[0]![1])
  // Release 0.6.0 has the benchmarks among its packages.
  const bench =
    ["bench", "packages/benchmarks"].find((each) => has(`${each}/src`)) ??
    exitWithError(`${checkout} is not a checkout of Distri`)
  const inCheckout = (url: URL) => join(bench, relative(root, fileURLToPath(url)))
  const program = inCheckout(new URL("node.ts", module))
  if (!has(`${bench}/node_modules`)) exitWithError(`run pnpm install in ${checkout}`)
  if (usesOwnProgram) {
    module.searchParams.set("checkout", checkout)
    flags.push(`--import=${new URL("../useCheckout.ts", import.meta.url)}`)
  } else {
    if (!has(program)) exitWithError(`${checkout} has no ${program}: copy its folder from here`)
    module.searchParams.set("node", join(checkout, program))
    if (options["own-clients"])
      module.pathname = pathToFileURL(join(checkout, inCheckout(module))).pathname
  }
  if (options.perf !== undefined) flags.push(...Perf.nodeJsFlags)
  for (const flag of flags) module.searchParams.append("flag", flag)
  return [name!, module] as const
}

const measure = async (suite: Suite, options: Options) => {
  const { curve, inFlight, operations, perf } = options
  const runners: Array<Runner> = []
  try {
    for (const [name, module] of suite.contenders) {
      const fail = ({ message }: Error) => Promise.reject(new Error(`${name}: ${message}`))
      runners.push(await startRunner(name, module).catch(fail))
    }
    for (const task of suite.tasks!) {
      const load = { task, inFlight, operations, durationMs: Number.MAX_SAFE_INTEGER }
      const { metrics, results } = await (curve ? runCold : runWarm)(runners, load, options)
      const shown = [...(suite.metrics ?? []), ...metrics]
      const table = { ...suite, name: "ab", tasks: [task], loads: [inFlight], metrics: shown }
      process.stdout.write(`${formatTable(table, results)}\n\n`)
      for (const [at, result] of results.entries()) {
        if ("error" in result) process.exitCode = 1
        else if (perf !== undefined && !rivals.has(result.contender)) {
          const path = join(perf, `${result.contender}-${task.replaceAll(" ", "_")}`)
          await Perf.record(path, result.rounds.at(-1)!, () => runners[at]!.run(load))
          process.stdout.write(`Recorded: pnpm bench stages ${path}\n\n`)
        }
      }
    }
  } finally {
    await Promise.all(runners.map(({ stop }) => stop()))
  }
}

const runWarm = async (runners: ReadonlyArray<Runner>, load: Load, options: Options) => ({
  metrics: [serversCpu, perSecond(), ...cpuByServer],
  results: await runRounds(runners, load, options.rounds, options.warmUpRuns)
})

const runCold = async (runners: ReadonlyArray<Runner>, load: Load, options: Options) => {
  const steps = times(options.warmUpRuns, (at) => `us to ${(at + 1) * options.operations}`)
  const runCurve = async ({ run }: Runner) => {
    const first = await run({ ...load, isCold: true })
    const extraMetrics = { ...first.extraMetrics }
    for (const [at, step] of steps.entries())
      extraMetrics[step] = serversCpu.compute(at === 0 ? first : await run(load))
    return { ...first, extraMetrics }
  }
  const cold = runners.map((runner) => ({ ...runner, run: () => runCurve(runner) }))
  return {
    metrics: [
      extraMetric("startMs", "start, ms", "less"),
      ...steps.map((step) => extraMetric(step, step, "less"))
    ],
    results: await runRounds(cold, load, options.rounds, 0)
  }
}
