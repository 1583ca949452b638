/** Runs commands as a user's terminal does: without the programs and variables that pnpm gives to a script. */
import { delimiter } from "node:path"
import { hasEnded, launch } from "../../packages/harness/launch.ts"

export interface Terminal {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
}

export const usersEnvironment: NodeJS.ProcessEnv = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) =>
        !/^(DISTRI_|INIT_CWD|NODE_PATH|npm_(?!config_)|p?npm_config_(user_agent|local_prefix|verify))/.test(
          name
        )
    )
  ),
  PATH: process.env
    .PATH!.split(delimiter)
    .filter((folder) => !folder.includes("node_modules/.bin"))
    .join(delimiter)
}

const timeoutMs = 600_000

/** Starts a command. `printed` fails if the command ends, or takes ten minutes, without printing `expected`. */
export const start = (command: string, { cwd, env }: Terminal) => {
  console.log(`$ ${command}`)
  const { child, ended, output, printed } = launch(command, [], {
    cwd,
    env,
    shell: "bash",
    detached: true,
    stdio: ["ignore", "pipe", "pipe"]
  })

  /** Like Ctrl-C, this reaches every process of the command. */
  const interrupt = () => {
    if (!hasEnded(child)) process.kill(-child.pid!, "SIGINT")
  }
  const timer = setTimeout(interrupt, timeoutMs)
  process.once("exit", interrupt)
  void ended.then(() => (clearTimeout(timer), process.off("exit", interrupt)))

  return {
    printed,
    stop: () => (interrupt(), ended),
    succeeded: async () => {
      const how = await ended
      if (how === "status 0") return output()
      throw new Error(`"${command}" ended (${how}). It printed:\n${output()}`)
    }
  }
}

/** Runs a command to its end, and returns what it printed. Fails unless the exit status is 0. */
export const run = (command: string, terminal: Terminal) => start(command, terminal).succeeded()
