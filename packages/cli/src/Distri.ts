/** The command `distri`: its subcommands, and the flags that all of them take. */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as GlobalFlag from "effect/cli/GlobalFlag"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { AddressFlag } from "./terminal/Connection.ts"
import { describe, JsonFlag } from "./terminal/Output.ts"
import { run } from "./terminal/Program.ts"

/** By group and name, in the order of the help. */
const subcommands = {
  Cloud: {
    dev: async () => (await import("./dev/Dev.ts")).dev,
    dashboard: async () => (await import("./operator/Dashboard.ts")).dashboard,
    nodes: async () => (await import("./Status.ts")).nodes,
    stats: async () => (await import("./Status.ts")).stats,
    top: async () => (await import("./Status.ts")).top,
    logs: async () => (await import("./Logs.ts")).logs,
    ready: async () => (await import("./Ready.ts")).ready,
    services: async () => (await import("./Services.ts")).services,
    call: async () => (await import("./Call.ts")).call,
    check: async () => (await import("./check/Check.ts")).check,
    compat: async () => (await import("./Compat.ts")).compat,
    build: async () => (await import("./build/Build.ts")).build
  },
  Data: {
    db: async () => (await import("./Db.ts")).db,
    migrate: async () => (await import("./Migrate.ts")).migrate,
    backup: async () => (await import("./Backups.ts")).backup,
    restore: async () => (await import("./Backups.ts")).restore,
    recover: async () => (await import("./Recover.ts")).recover,
    engine: async () => (await import("./Engine.ts")).engine
  },
  Work: {
    workflows: async () => (await import("./operator/Workflows.ts")).workflows,
    queues: async () => (await import("./operator/Queues.ts")).queues,
    consumers: async () => (await import("./operator/Consumers.ts")).consumers
  },
  Access: {
    users: async () => (await import("./operator/Users.ts")).users,
    client: async () => (await import("./ClientKey.ts")).client,
    refuse: async () => (await import("./terminal/Refusals.ts")).refuse,
    allow: async () => (await import("./terminal/Refusals.ts")).allow,
    refused: async () => (await import("./terminal/Refusals.ts")).refused
  },
  Peers: {
    invite: async () => (await import("./Peers.ts")).invite,
    enrol: async () => (await import("./Peers.ts")).enrol,
    share: async () => (await import("./Share.ts")).share,
    view: async () => (await import("./View.ts")).view,
    peers: async () => (await import("./Peers.ts")).peers
  }
}

type Groups = typeof subcommands
type Loader = { [Group in keyof Groups]: Groups[Group][keyof Groups[Group]] }[keyof Groups]

/** Effect's `--completions`, with a short placeholder in the help instead of the list of all shells. */
const CompletionsFlag = GlobalFlag.Action({
  ...GlobalFlag.Completions,
  flag: Flag.withMetavar(GlobalFlag.Completions.flag, "SHELL")
})

/** If `args` begin with a subcommand, has only that one. The help, completions and suggestions need them all. */
export const load = async (args: ReadonlyArray<string> = []) => {
  const isOnly =
    Object.values(subcommands).some((group) => Object.hasOwn(group, args[0]!)) &&
    !args.some((each) => each.startsWith("--completions"))
  const groups = Object.entries(subcommands).map(async ([group, loaders]) => {
    const needed = Object.entries<Loader>(loaders).filter(([name]) => !isOnly || name === args[0])
    return { group, commands: await Promise.all(needed.map(([, loader]) => loader())) }
  })
  return Command.make("distri").pipe(
    describe(
      "Inspects and operates a Distri cloud. If the cloud has a key, DISTRI_KEY names the key file",
      "distri nodes --address 10.0.0.1:7400",
      "distri db import --help",
      "source <(distri --completions bash)"
    ),
    Command.withSubcommands(await Promise.all(groups)),
    Command.withGlobalFlags([AddressFlag, JsonFlag, CompletionsFlag]),
    // Logs go to stderr, because stdout may be redirected to a file.
    Command.provide(Layer.succeed(Logger.LogToStderr, true))
  )
}

export const main = async (args: ReadonlyArray<string>) => run(await load(args))
