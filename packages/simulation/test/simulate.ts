/**
 * Searches seeds for broken rules, or repeats one seed. See `--help`.
 */
import { parseArgs } from "node:util"
import { isBugName } from "../../harness/mutants/bugs.ts"
import { withBugs } from "../../harness/mutants/withBugs.ts"
import { complain } from "../../harness/commandLine.ts"
import type { Task } from "./simulate/search.ts"

const help = `Searches seeds for broken rules, or repeats one seed.

  pnpm simulate raft [options]     the consensus core
  pnpm simulate cloud [options]    whole clouds, nodes and clients
  pnpm simulate events [options]   topics and their consumers
  pnpm simulate archive [options]  continuous backup and restore

Each says its options with --help.
`

/** Loaded lazily, so that `simulate raft` starts fast. */
const subjects = {
  raft: () => import("./simulate/raft.ts"),
  cloud: () => import("./simulate/cloud.ts"),
  events: () => import("./simulate/events.ts"),
  archive: () => import("./simulate/archive.ts")
}

const isSubject = (name: string): name is keyof typeof subjects => Object.hasOwn(subjects, name)

/**
 * Effect saves the async context of every suspended fiber for tracing. The simulator does not use it, and it
 * costs 5% of a run, so Effect is loaded as on a platform without async contexts.
 */
const withoutAsyncContext = async <A>(load: () => Promise<A>): Promise<A> => {
  const { getBuiltinModule } = process
  process.getBuiltinModule = ((name: string) =>
    name === "node:async_hooks" ? undefined : getBuiltinModule(name)) as typeof getBuiltinModule
  try {
    return await load()
  } finally {
    process.getBuiltinModule = getBuiltinModule
  }
}

/** The values of `--break`, which change the source that is loaded. The subject refuses those that it lacks. */
const { values } = parseArgs({
  options: { break: { type: "string", multiple: true } },
  strict: false
})
const bugs = [...new Set(values.break)].filter(isBugName)

const subjectOf = (name: string) =>
  isSubject(name)
    ? withoutAsyncContext(() =>
        withBugs<Awaited<ReturnType<(typeof subjects)[typeof name]>>>(bugs, subjects[name])
      )
    : complain(
        `what to simulate is "raft", "cloud", "events" or "archive", not ${JSON.stringify(name)}; each has --help`
      )

// A child process receives one task at a time. Sending a result requests the next task.
if (process.send === undefined) {
  const [name = "--help", ...args] = process.argv.slice(2)
  if (name === "--help" || name === "-h") {
    process.stdout.write(help)
    process.exit()
  }
  const { main } = await subjectOf(name)
  await main(args)
} else {
  process.on("message", async ({ subject, runs }: Task<never>) => {
    const { work } = await subjectOf(subject)
    process.send!(await work(runs))
  })
}
