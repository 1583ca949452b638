/** Runs one of the checks in `checks.ts`: `pnpm check NAME [ARGUMENT...]`. */
import { spawn } from "node:child_process"
import { complain } from "../packages/harness/commandLine.ts"
import { checks, checksByTopic } from "./checks.ts"

const help = [
  "Runs a check that is too slow for the test suite, or searches more seeds than it does.",
  "",
  "  pnpm check NAME [ARGUMENT...]",
  "  pnpm check NAME --help           the options of that check",
  ...Object.entries(checksByTopic).flatMap(([topic, members]) => [
    `\n${topic}:`,
    ...Object.entries(members).map(([name, [summary]]) => `  ${name.padEnd(13)}${summary}`)
  ]),
  '\n"pnpm test-release --help" lists what CI runs. To check an application, use "distri check".'
].join("\n")

const [name, ...rest] = process.argv.slice(2)
if (name === "--help" || name === "-h") console.log(help)
else {
  const [, command] =
    checks.get(name ?? complain(help)) ??
    complain(`there is no check "${name}"; choose from ${[...checks.keys()].toSorted().join(", ")}`)
  const child = spawn(process.execPath, [...command.split(" "), ...rest], { stdio: "inherit" })
  // Ctrl-C reaches the check by itself. This process must stay until the check has stopped its servers.
  process.on("SIGINT", () => {}).on("SIGTERM", () => child.kill())
  child.on("exit", (status) => (process.exitCode = status ?? 1))
}
