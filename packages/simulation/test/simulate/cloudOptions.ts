/** The command line options and help text of `simulate cloud`. */
import { readFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import type { Fault } from "../../src/program/Fault.ts"
import type { FaultPlan } from "../../src/program/FaultPlan.ts"
import { validateFaults, machineNames } from "../../src/program/Options.ts"
import {
  type CloudRun,
  defaultKindsOf,
  faultKinds,
  foundedMs,
  isFaultKind
} from "../cloud/cloud.ts"
import { amidFailuresWithinMs, progressWithinMs } from "../cloud/liveness.ts"
import { drawProfile } from "../cloud/profile.ts"
import { nodeBugs, raftBugs } from "../../../harness/mutants/bugs.ts"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"

const breakNames = Object.keys({ ...nodeBugs, ...raftBugs })

export const help = `Runs whole clouds, nodes and clients, on a simulated network under seeded faults.

  pnpm simulate cloud [options]

  --seeds N        how many seeds to run (default 20)
  --from SEED      the first seed (default 1)
  --seed S         this seed only
  --interleave I   the seed for the order of ready tasks (default: the seed)
  --nodes 3,5,7    the number of nodes; seeds cycle through the list (default 3,5,7)
  --seconds T      simulated seconds with faults (default 60); the liveness phase and checks add 20 to 90
  --kinds A,B      kinds of faults: ${Object.keys(faultKinds).join(", ")}, none
                   (default ${defaultKindsOf(false)},
                   and with --disk blackouts,fullDisks)
  --faults FILE    a list of faults as JSON, in place of those of the seed
  --disk           nodes keep their log on a simulated disk, instead of in memory
  --peers          the clients are peers that grant, revoke and view; on disks, and by default without
                   clocks, because a nonce expires after 2 minutes of log time
  --transactions   the clients run transfers, audits and range reads in transactions, which must be
                   strictly serializable
  --break NAME     injects a bug; may be repeated: ${breakNames.join(", ")}
  --clients N      the number of clients (default: drawn from the seed)
  --rounds N       operations of each client (default: as many as fit)
  --shrink         shrinks the first failure; the remaining faults are written to a file for --faults
  --all            continues after a failure, and prints a line for each
  --jobs J         processes (default: one for each core)
  --help           prints this help

Except with --peers and --transactions, liveness is checked too: while no fault touches a client and a
majority of the voters, a write succeeds and its watch advances every ${progressWithinMs / 1000} s, or
every ${amidFailuresWithinMs / 1000} s while further nodes fail. Half of the seeds add 27 s in which only one node stays faulty.
Beside that, two clients call mutations, each of which must take effect once, and one builds indexes, each of
which must equal a scan. Each state that a leader has computed before a commit must equal a follower's.

On a violation, prints the rule, the replay command, the last events and the faults, and exits with 1.
Otherwise exits with 0. The same options always give the same run.
`

export const parse = (args: ReadonlyArray<string>) =>
  parsed({
    args: [...args],
    options: {
      seeds: { type: "string", default: "20" },
      from: { type: "string", default: "1" },
      seed: { type: "string" },
      interleave: { type: "string" },
      nodes: { type: "string", default: "3,5,7" },
      seconds: { type: "string", default: "60" },
      kinds: { type: "string" },
      faults: { type: "string" },
      disk: { type: "boolean", default: false },
      peers: { type: "boolean", default: false },
      transactions: { type: "boolean", default: false },
      break: { type: "string", multiple: true, default: [] },
      clients: { type: "string" },
      rounds: { type: "string" },
      shrink: { type: "boolean", default: false },
      all: { type: "boolean", default: false },
      jobs: { type: "string", default: String(availableParallelism()) },
      help: { type: "boolean", default: false }
    }
  })

type Options = ReturnType<typeof parse>["values"]

const planOf = (text: string): FaultPlan => {
  const kinds = text.split(",")
  if (text === "none") return {}
  const unknown = kinds.find((kind) => !isFaultKind(kind))
  if (unknown !== undefined) {
    complain(
      `--kinds takes some of ${Object.keys(faultKinds).join(", ")}, or none, not ${JSON.stringify(unknown)}`
    )
  }
  return Object.assign(
    { fromMs: foundedMs },
    ...kinds.filter(isFaultKind).map((kind) => faultKinds[kind])
  ) as FaultPlan
}

const readFaults = (path: string): ReadonlyArray<Fault> => {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as ReadonlyArray<Fault>
  } catch (cause) {
    const problem = cause instanceof Error ? cause.message.split("\n")[0] : String(cause)
    return complain(`--faults takes a file with a list of faults as JSON; ${path}: ${problem}`)
  }
}

const faultsOf = (path: string, run: CloudRun): ReadonlyArray<Fault> => {
  const list = readFaults(path)
  if (!Array.isArray(list)) return complain(`${path} has to hold a list of faults, like [{...}]`)
  const clients = run.clients ?? drawProfile(run.seed).clients
  const problem = validateFaults(list, machineNames({ nodes: run.nodes, clients }).all)
  return problem === undefined ? list : complain(`${path}, ${problem}`)
}

export const runsOf = (values: Options): ReadonlyArray<CloudRun> => {
  if (values.peers && values.break.length > 0) complain("--break does not go with --peers")
  if (values.peers && values.transactions) complain("--transactions does not go with --peers")
  if (values.kinds?.includes("fullDisks") === true && !values.disk && !values.peers)
    complain("--kinds fullDisks needs --disk")
  const unknown = values.break.find((name) => !breakNames.includes(name))
  if (unknown !== undefined) complain(`no break is called ${unknown}; --help lists all`)
  const sizes = values.nodes.split(",").map((size) => wholeOf("nodes", size, 1))
  const only = values.seed === undefined ? undefined : wholeOf("seed", values.seed, 0)
  const from = only ?? wholeOf("from", values.from, 0)
  const { interleave, clients, rounds, faults: path } = values
  const given = {
    seconds: wholeOf("seconds", values.seconds, 1),
    ...(interleave === undefined ? {} : { interleave: wholeOf("interleave", interleave, 0) }),
    ...(clients === undefined ? {} : { clients: wholeOf("clients", clients, 0) }),
    ...(rounds === undefined ? {} : { rounds: wholeOf("rounds", rounds, 1) }),
    ...(values.disk ? { hasDisk: true } : {}),
    ...(values.peers ? { hasPeers: true } : {}),
    ...(values.transactions ? { hasTransactions: true } : {}),
    faults: planOf(
      values.kinds ??
        (values.peers ? defaultKindsOf(true).replace(",clocks", "") : defaultKindsOf(values.disk))
    )
  }
  const count = only === undefined ? wholeOf("seeds", values.seeds, 1) : 1
  return Array.from({ length: count }, (_, at) => {
    const seed = from + at
    const run: CloudRun = { seed, nodes: sizes[seed % sizes.length]!, ...given }
    return path === undefined ? run : { ...run, faults: faultsOf(path, run) }
  })
}
