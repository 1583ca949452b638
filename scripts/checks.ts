/** The checks of `pnpm check`. */

/** `command` has the arguments for Node.js, from the root of the repository. */
type Check = readonly [summary: string, command: string]

const vitest = "node_modules/vitest/vitest.mjs run --config"

export const checksByTopic: Record<string, Record<string, Check>> = {
  "Nodes and the database": {
    archive: [
      "restores across rolling deploys, and after a lost disk",
      "packages/node/test/archive/main.ts"
    ],
    build: ["builds a large index while the leader is killed", "packages/node/test/checkBuild.ts"],
    costs: ["counts the work of requests, against budgets", "bench/src/costs/main.ts"],
    hosts: ["changes the addresses and keys of three hosts", "packages/cli/test/hosts/main.ts"],
    limits: ["times the steps of a node at its limits", "bench/src/limits/main.ts"],
    model: [
      "compares the writes of every entry point with a model",
      "packages/cli/test/model/main.ts"
    ],
    mutations: [
      "calls mutations at the highest rate, then fails over",
      "packages/node/test/mutations/main.ts"
    ],
    repair: ["damages replicas, and waits for their repair", "packages/node/test/repair/main.ts"],
    streams: ["runs long streams while nodes stop", "packages/node/test/streams/main.ts"]
  },
  "Workflows and jobs": {
    deploy: ["deploys and rolls back workflows", "packages/cluster/test/deploy/main.ts"],
    pause: ["pauses a runner past its lease", "packages/cluster/test/checkPause.ts"],
    poison: ["runs work that crashes its process", "packages/cluster/test/poison/main.ts"],
    rehearsal: ["rehearses deploys on a large backup", "packages/distri/test/rehearsal/main.ts"],
    retention: [
      "runs 300,000 workflows in a small store",
      "--expose-gc packages/cluster/test/checkRetention.ts"
    ],
    queues: [
      "searches the limits and turns of queues for bugs, in the simulator",
      "packages/cluster/test/queueSimulation/main.ts"
    ],
    schedules: [
      "searches schedules and debouncing for bugs, in the simulator",
      "packages/cluster/test/scheduleSimulation/main.ts"
    ],
    workflows: [
      "searches the workflow engine for bugs, in the simulator",
      "packages/cluster/test/simulation/main.ts"
    ]
  },
  "Applications and browsers": {
    conduit: ["runs RealWorld's test suite against Conduit", "scripts/checkConduit.ts"],
    pages: ["searches the React hooks for bugs, with a model", "packages/react/test/model/main.ts"],
    planted: ["has distri check find ten planted bugs", "packages/cli/test/planted/main.ts"],
    proxy: ["restarts two gateways behind nginx, under load", "packages/gateway/test/proxy/main.ts"]
  },
  Engines: {
    crowd: [
      "makes many large reads from PostgreSQL on a small heap",
      "packages/postgres/test/crowd/main.ts"
    ],
    growth: [
      "checks that the PostgreSQL tables stop growing",
      "packages/postgres/test/growth/main.ts"
    ],
    jetstream: [
      "tests the log on three NATS servers",
      `${vitest} packages/jetstream/test/cluster/vitest.config.ts`
    ],
    large: ["fills PostgreSQL far beyond the heap", "packages/postgres/test/large/main.ts"],
    "on-postgres": [
      "runs the tests and examples on PostgreSQL",
      `${vitest} packages/postgres/test/programs/vitest.config.ts`
    ],
    postgres: [
      "compares PostgreSQL with the embedded store",
      "packages/postgres/test/differential/main.ts"
    ]
  },
  Releases: {
    benchmarks: [
      "runs the README's benchmarks and bench tpcc at a tiny size",
      "bench/src/smoke/main.ts"
    ],
    effect: ["runs the tests with another version of Effect", "scripts/checkEffect.ts"],
    packages: ["packs, installs and runs the package", "scripts/checkPackages.ts"],
    upgrade: [
      "upgrades a cloud of the previous release, and rolls it back",
      "packages/distri/test/upgrade/main.ts"
    ]
  }
}

export const checks: ReadonlyMap<string, Check> = new Map(
  Object.values(checksByTopic).flatMap((members) => Object.entries(members))
)
