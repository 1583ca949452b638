/**
 * `pnpm bench stages`: splits a recording of `ab.ts` into the stages of a request.
 *
 * The rules know a stage by the names of its files. The time of a new or renamed file goes to a broader rule.
 */
import { choose, exitWithError, exitWithHelp, integerOf, parseFlags } from "../flags.ts"
import { alignColumns } from "../summary.ts"
import { readSamples, type Sample } from "./perf.ts"

const usage = `Splits a recording into stages, in microseconds of processor time for one request.

  pnpm bench ab new=. --tasks favourite --perf FOLDER
  pnpm bench stages FOLDER/new-favourite [options]

  --top N        also lists the N costliest functions, without and with those that they call
  --stage A,B    only the stages whose names start with A or B
  --under TEXT   only the time in and below the functions with TEXT in their name or path
  --help
`

type Rules = ReadonlyArray<readonly [stage: string, pattern: RegExp]>

/** The first rule that matches the stack decides. A stack has a line for each frame, the leaf first. */
const byStack: Rules = [
  ["GC", /Heap::Collect|Scaveng|MarkCompact|ConcurrentMarking|Sweeper|IncrementalMarking|Evacuat/],
  ["JIT", /::compiler::|::maglev::|Compiler::|Deoptimiz/],
  ["audit", /state\/Audit\.ts/],
  ["snapshot", /store\/src\/snapshot\/|internal\/snapshots\.ts|SnapshotFiles/],
  ["live queries", /functions\/src\/live\/|internal\/(changes|watchHistory)\.ts/],
  ["apply: decode", /(decodeAll|CommandCodec)[^\n]*\n[^]*internal\/replica\.ts/],
  ["apply: validate", /apply\/conflicts\.ts[^]*(apply\/mutations|replica)\.ts/],
  ["apply: outcome", /apply\/deduplication\.ts[^]*(apply\/mutations|SerialEntry|replica)\.ts/],
  ["apply: write", /packages\/store\/[^]*(apply\/mutations|internal\/replica)\.ts/],
  ["schema", /Schema|documentCodec|rpc\/codec\/|isoDates|jsonText|JsonStringif/],
  ["limit", /limiter\.ts|counters\.ts|tallies\.ts|NodeRequests/],
  ["encode entry", /CommandCodec|command\/Language/],
  ["handler: writes", /(apply\/(apply|documents)|command\/validate|dbWrites|typedOperations)\.ts/],
  ["handler: reads", /packages\/store\/src\/(query|tree|filter|apply)|DbRead\.ts|reader\.ts/],
  ["JWT", /Jwt\.ts|\/jose\/|internal\/jwt\/|internal\/auth\.ts/]
]

/** For the rest, the frame nearest to the leaf decides: a callback of a socket runs whole requests. */
const byLeaf: Rules = [
  ["disk", /log\/storage|node\/src\/[^\n]*(Disk|File)|uv__fs_work|node::fs::|internal\/fs/],
  ["node to node", /packages\/node\/src|transport\/(?!Self)|rpc\/Wire|Connection\.ts|peerSenders/],
  ["HTTP", /node:_http|HTTPParser|Parser::|llhttp|exchange\.ts/i],
  ["Raft", /packages\/raft\/|src\/log\//],
  ["barrier", /sharedBarrier|readConsistency/],
  [
    "propose",
    /propose\.ts|speculation|groupedCommits|retryPolicy|internal\/(writes|replica|limits)\.ts/
  ],
  ["handler: own code", /examples\//],
  ["function runner", /src\/functions\/|src\/database\//],
  ["own-node call", /src\/(client|rpc|nodes|cloud|transport)\//],
  ["gateway", /packages\/gateway/],
  ["Effect runtime", /runLoop/]
]

/** For what has none of these frames. */
const byRoot: Rules = [
  ["sockets", /uv__read|uv__write|node:net|stream_base|node:internal\/streams/],
  ["event loop", /epoll|uv__io_poll|uv_run/],
  ["other threads", /^/]
]

export const stages = (args: ReadonlyArray<string>): void => {
  const { positionals, values: flags } = parseFlags({
    args,
    allowPositionals: true,
    options: {
      top: { type: "string", default: "0" },
      stage: { type: "string" },
      under: { type: "string", default: "" },
      help: { type: "boolean" }
    }
  })
  if (flags.help) exitWithHelp(usage)
  if (positionals.length !== 1) exitWithError("name one recording, as in: FOLDER/new-favourite")
  const top = integerOf("top", flags.top, 0)
  const known = [...byStack, ...byLeaf, ...byRoot].map(([stage]) => stage)
  const isChosen = choose("stage", flags.stage, known, (name, word) => name.startsWith(word))
  const samples = readSamples(positionals[0]!)
    .map(({ frames, ...sample }) => ({
      ...sample,
      stage: stageOf(frames),
      frames: frames.slice(0, frames.findLastIndex((frame) => frame.includes(flags.under)) + 1)
    }))
    .filter(({ frames, stage }) => frames.length > 0 && isChosen(stage))
  printTable("stage", samples, ({ stage }) => ["sum", stage], Infinity)
  if (top === 0) return
  printTable("self", samples, ({ frames }) => [frames.find(isJavaScript) ?? frames[0]!], top)
  printTable("total", samples, ({ frames }) => new Set(frames.filter(isJavaScript)), top)
}

const match = (rules: Rules, text: string) => rules.find(([, pattern]) => pattern.test(text))?.[0]

const stageOf = (frames: ReadonlyArray<string>): string => {
  // The frames beyond a fiber's loop are those of whoever has woken it.
  const loop = frames.findIndex((frame) => frame.includes("runLoop"))
  const own = loop < 0 ? frames : frames.slice(0, loop + 1)
  const stack = own.join("\n")
  let stage = match(byStack, stack)
  for (const frame of own) stage ??= match(byLeaf, frame)
  return stage ?? match(byRoot, stack)!
}

const isJavaScript = (frame: string) => /\.[jt]s:|node:\w/.test(frame)

const shorten = (frame: string) =>
  frame.replace(/(file:\/\/)?\/\S*\/(packages|node_modules|examples)\//, "").slice(0, 100)

/** Sums each sample into the rows that `rowsOf` names, and prints the costliest. */
const printTable = <S extends Sample>(
  title: string,
  samples: ReadonlyArray<S>,
  rowsOf: (sample: S) => Iterable<string>,
  rowsMax: number
) => {
  const zero = { all: 0, leader: 0, followers: 0, kernel: 0 }
  const rows = new Map<string, typeof zero>()
  for (const sample of samples)
    for (const name of rowsOf(sample)) {
      const row = rows.get(name) ?? { ...zero }
      rows.set(name, row)
      row.all += sample.us
      row[sample.isLeader ? "leader" : "followers"] += sample.us
      if (sample.isKernel) row.kernel += sample.us
    }
  const lines = [...rows]
    .toSorted(([, a], [, b]) => b.all - a.all)
    .slice(0, rowsMax)
    .map(([name, row]) => [shorten(name), ...Object.values(row).map((us) => us.toFixed(1))])
  process.stdout.write(`${alignColumns([[title, ...Object.keys(zero)], ...lines])}\n\n`)
}
