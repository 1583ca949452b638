/** Runs commands as a user's terminal does: without the programs and variables that pnpm gives to a script. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { delimiter } from "node:path"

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
  const child = spawn(command, {
    cwd,
    env,
    shell: "bash",
    detached: true,
    stdio: ["ignore", "pipe", "pipe"]
  })
  const closed = once(child, "close")
  let output = ""
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => child.emit("output", (output += text)))

  /** Like Ctrl-C, this reaches every process of the command. */
  const interrupt = () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, "SIGINT")
  }
  const timer = setTimeout(interrupt, timeoutMs)
  process.once("exit", interrupt)
  void closed.then(() => (clearTimeout(timer), process.off("exit", interrupt)))
  const failure = (what: string) => new Error(`"${command}" ${what}. It printed:\n${output}`)

  return {
    stop: () => (interrupt(), closed),
    succeeded: async () => {
      const [status, signal] = await closed
      if (status !== 0) throw failure(`ended with ${status ?? signal}`)
      return output
    },
    printed: async (expected: RegExp) => {
      let isOpen = true
      while (isOpen && !expected.test(output))
        isOpen = await Promise.race([
          once(child, "output").then(() => true),
          closed.then(() => false)
        ])
      if (!expected.test(output)) throw failure(`did not print ${expected}`)
    }
  }
}

/** Runs a command to its end, and returns what it printed. Fails unless the exit status is 0. */
export const run = (command: string, terminal: Terminal) => start(command, terminal).succeeded()
