/** Runs nginx with the configuration in docs/operating/proxy.md. Only its addresses are replaced. */
import { Effect, Schedule } from "effect"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"

const executable = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"]
  .map((folder) => join(folder, "nginx"))
  .find((file) => existsSync(file))

export const missing =
  executable === undefined ? "needs nginx: apt-get install nginx-light" : undefined

const configurationOf = (listen: string, gateways: ReadonlyArray<string>) => {
  const page = readFileSync(new URL("../../../../docs/operating/proxy.md", import.meta.url), "utf8")
  const replacements = [
    ["listen 80;", `listen ${listen};`],
    ...gateways.map((address, at) => [`10.0.0.${at + 1}:8080`, address])
  ]
  let documented = /```nginx\n([^]*?)```/.exec(page)![1]!
  for (const [example, actual] of replacements) {
    if (!documented.includes(example!))
      throw new Error(`docs/operating/proxy.md no longer has "${example}"`)
    documented = documented.replace(example!, actual!)
  }
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((name) => `${name}_temp_path ${name};`)
    .join(" ")
  return `daemon off; master_process off; pid nginx.pid; error_log nginx.log; events {}
http { access_log off; ${temporary}\n${documented}}`
}

/** Completes when nginx answers. It keeps its files in `folder`, and ends with the scope. */
export const start = Effect.fnUntraced(function* (
  folder: string,
  listen: string,
  gateways: ReadonlyArray<string>
) {
  writeFileSync(join(folder, "nginx.conf"), configurationOf(listen, gateways))
  const args = ["-p", folder, "-c", "nginx.conf", "-e", "stderr"]
  yield* ProgramProcess.startCommand(executable!, args, { stdio: "inherit" })
  yield* Effect.retry(
    Effect.tryPromise(() => fetch(`http://${listen}/api/health/live`)),
    { schedule: Schedule.spaced("100 millis"), times: 50 }
  )
})
