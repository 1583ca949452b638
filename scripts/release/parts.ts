/** The parts of `pnpm test-release`: what each one runs, when it runs, and which changes need it. */
import { matchesGlob } from "node:path"

export interface Step {
  /** A shell command, run from the root of the repository. */
  readonly command: string
  /** A path below `DISTRI_DATA`, which the command gets as `$1`. The step is skipped if the path is missing. */
  readonly data?: string
}

export interface Part {
  readonly summary: string
  /** Whether the part runs by default. The other parts run with `--all`, or by name. */
  readonly isDefault?: true
  /** Whether the part starts nodes from the sources, which `harness/resolveOnce.js` speeds up. */
  readonly runsSources?: true
  readonly steps: (withRepeats: boolean) => ReadonlyArray<string | Step>
  /** Glob patterns of the files that the part is meant to check. */
  readonly covers: ReadonlyArray<string>
}

const acceptingAll = (command: string) => (withRepeats: boolean) => [
  withRepeats ? `${command} --all` : command
]

/** By default the seed is fixed, so that a failure points to the change under test. */
const forOneMinute = (command: string) => (withRepeats: boolean) => [
  `${command} --minutes 1${withRepeats ? "" : " --seed 1"}`
]

const build = [
  "{,packages/*/}package.json",
  "pnpm-*.yaml",
  "tsconfig.*.json",
  "scripts/makeDist.js",
  "scripts/release/{newcomer,projects,shell}.ts"
]
const template = ["packages/create-distri/**", "examples/starter/**"]
const log = ["packages/{log,raft}/src/**"]
const database = ["packages/{database,functions,store}/src/**"]
const wire = ["packages/rpc/src/**"]
const cloud = ["packages/{core,features,node}/src/**"]

const checkCommands = "node scripts/release/checkCommands.ts"

export const parts: Readonly<Record<string, Part>> = {
  long: {
    summary: "the slow tests; --all adds their repeats on further seeds and engines",
    isDefault: true,
    steps: (withRepeats) => ["pnpm test-long", ...(withRepeats ? ["pnpm test-repeats"] : [])],
    covers: ["{bench,packages,examples}/**/*.{ts,tsx}", "vitest.*"]
  },
  postgres: {
    summary: "the engine contract tests on PostgreSQL; --all adds the examples",
    isDefault: true,
    steps: (withRepeats) => [
      `pnpm check on-postgres${withRepeats ? "" : " --exclude '**/examples.check.ts'"}`
    ],
    covers: [
      ...database,
      "packages/{postgres,cluster}/**",
      "packages/core/test/{client,cloud,database,functions}/**"
    ]
  },
  commands: {
    summary: "the commands of the README, in a fresh clone",
    isDefault: true,
    steps: acceptingAll(`${checkCommands} README.md`),
    covers: [
      ...build,
      ...template,
      "README.md",
      "examples/{hello,image-cloud}/**",
      "scripts/release/checkCommands.ts"
    ]
  },
  releases: {
    summary: "the stored data of every release, and the unfinished work in it",
    isDefault: true,
    runsSources: true,
    steps: () => ["node scripts/release/checkReleases.ts"],
    covers: ["packages/*/src/**", "releases/{data,open}/**", "scripts/release/checkReleases.ts"]
  },
  previous: {
    summary: "the names, flags and programs of the last release; --all adds the newest Effect",
    isDefault: true,
    steps: acceptingAll("node scripts/release/checkPrevious.ts"),
    covers: [
      ...build,
      "packages/*/src/**",
      "releases/previous/**",
      "scripts/release/{checkPrevious,surface}.ts"
    ]
  },
  upgrade: {
    summary: "a rolling upgrade and its rollback, on both engines; --all adds a cloud in memory",
    isDefault: true,
    runsSources: true,
    steps: acceptingAll("pnpm check upgrade --seconds 1"),
    covers: [
      ...log,
      ...database,
      ...wire,
      ...cloud,
      "packages/{cluster,postgres}/src/**",
      "packages/{harness,distri/test}/upgrade/**",
      "releases/previous/*.tgz"
    ]
  },
  torture: {
    summary: "a minute of kills, pauses and partitions of real processes",
    isDefault: true,
    runsSources: true,
    steps: forOneMinute("pnpm torture"),
    covers: [...log, ...database, ...wire, ...cloud, "packages/node/test/torture/**"]
  },
  costs: {
    summary: "the work of requests and idle nodes, counted against budgets",
    isDefault: true,
    steps: () => ["pnpm check costs"],
    covers: [
      "packages/{cluster,core,database,features,functions,gateway,log,raft,rpc,store}/src/**",
      "bench/src/costs/**",
      "examples/conduit/*.ts"
    ]
  },
  e2e: {
    summary: "the slow tests that drive programs or a browser",
    steps: () => ["pnpm test-e2e"],
    covers: ["{bench,packages,examples}/**/*.{ts,tsx}", "docs/operating/deploying.md", "vitest.*"]
  },
  installing: {
    summary: "the commands of installing.md and the examples' README; --all adds pnpm",
    steps: acceptingAll(`${checkCommands} examples/README.md docs/start/installing.md`),
    covers: [
      ...build,
      "examples/README.md",
      "docs/start/installing.md",
      "examples/{hello,image-cloud}/**",
      "scripts/release/checkCommands.ts"
    ]
  },
  tutorial: {
    summary: "the steps of the tutorial, with its page in Chromium",
    steps: () => ["node scripts/release/checkTutorial.ts"],
    covers: [
      ...template,
      "docs/start/tutorial.md",
      "examples/chat/**",
      "packages/{app,better-auth,react}/src/**",
      "packages/cli/src/{check,dev}/**",
      "scripts/release/{checkTutorial,tutorialPage}.ts"
    ]
  },
  packages: {
    summary: "the installed tarball; --all adds the oldest React and the newest Effect",
    steps: acceptingAll("pnpm check packages"),
    covers: [
      ...build,
      "scripts/{checkPackages,unreached,withoutEffect}.ts",
      "scripts/release/leftovers*.ts",
      "packages/node/src/threads/**"
    ]
  },
  template: {
    summary:
      "the packed create-distri, built, and with the PostgreSQL guide; --all adds the newest Effect",
    steps: acceptingAll("node scripts/release/checkTemplate.ts"),
    covers: [
      ...build,
      ...template,
      "packages/cli/src/build/**",
      "docs/**/postgres*.md",
      "scripts/release/{builtTemplate,checkTemplate}.ts"
    ]
  },
  runtimes: {
    summary: "an esbuild bundle; --all adds two more bundles, Bun and Deno",
    steps: acceptingAll("node scripts/release/checkRuntimes.ts"),
    covers: [
      ...build,
      "packages/{gateway,node}/src/**",
      "docs/guides/runtimes.md",
      "scripts/release/{checkRuntimes,runtimes*}.ts"
    ]
  },
  proxy: {
    summary: "two gateways behind nginx, restarted in turn under load",
    runsSources: true,
    steps: () => ["pnpm check proxy"],
    covers: ["packages/gateway/{src,test/proxy}/**", "docs/operating/proxy.md"]
  },
  fuzz: {
    summary: "a minute of invalid and expensive requests to a node and a gateway",
    runsSources: true,
    steps: forOneMinute("pnpm fuzz --slow-ms 5000"),
    covers: [...wire, "packages/gateway/{src,test/fuzz}/**"]
  },
  benchmarks: {
    summary: "each benchmark of the README, and bench tpcc, at a tiny size",
    runsSources: true,
    steps: () => ["pnpm check benchmarks"],
    covers: ["bench/**", "examples/conduit/*.ts"]
  },
  limits: {
    summary: "the duration of a node's steps at its limits",
    steps: () => ["pnpm check limits"],
    covers: [...database, ...wire, "bench/src/limits/**"]
  },
  repair: {
    summary: "the repair of damaged replicas",
    steps: () => ["pnpm check repair"],
    covers: [
      "packages/store/src/state/**",
      "packages/database/src/node/**",
      "packages/node/test/repair/**"
    ]
  },
  archive: {
    summary: "restores across deploys, and after a lost disk",
    runsSources: true,
    steps: () => ["pnpm check archive"],
    covers: [
      "packages/features/src/backup/**",
      "packages/cli/src/restore/**",
      "packages/node/test/archive/**"
    ]
  },
  conformance: {
    summary: "the suites of etcd, Porcupine, RealWorld and MongoDB, from DISTRI_DATA",
    runsSources: true,
    steps: () => [
      { data: "etcd-raft", command: 'pnpm conformance:raft "$1"' },
      { data: "porcupine/expected.tsv", command: "pnpm unit Porcupine" },
      { data: "realworld/Conduit.postman_collection.json", command: 'pnpm check conduit "$1"' },
      { data: "mongodb-crud", command: 'pnpm conformance:crud "$1"' }
    ],
    covers: [
      "packages/{raft,store}/src/**",
      "packages/*/test/conformance/**",
      "packages/simulation/src/checker/**",
      "examples/conduit/*.ts"
    ]
  }
}

/** The rounds run in turn. The lanes of a round run side by side, and the parts of a lane in turn. */
export const rounds: ReadonlyArray<ReadonlyArray<ReadonlyArray<string>>> = [
  // The first lane needs the ports of the README. The second shares the projects of `projects.ts`.
  [
    ["commands", "costs", "installing", "tutorial"],
    ["postgres", "packages", "runtimes", "template"]
  ],
  [["releases", "previous", "upgrade", "long", "e2e", "torture"]],
  [["proxy", "limits", "repair", "archive", "benchmarks"]],
  // Each sends one request at a time, and so leaves a core free.
  [["conformance"], ["fuzz"]]
]

/** The names of the parts that cover any of the `changed` files. No part reads the specification. */
export const partsFor = (changed: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.keys(parts).filter((name) =>
    parts[name]!.covers.some((pattern) =>
      changed.some((file) => !file.endsWith("/SPEC.md") && matchesGlob(file, pattern))
    )
  )
