/** What a newcomer has: a terminal with Node.js 20, an empty folder, and the repository to clone. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { run, usersEnvironment } from "./shell.ts"

export const root = mkdtempSync(join(tmpdir(), "distri-commands-"))
process.on("exit", () => rmSync(root, { recursive: true, force: true }))
process.on("SIGINT", () => process.exit(130))

const withNode20 = async (env: NodeJS.ProcessEnv) => {
  const terminal = { cwd: mkdtempSync(join(root, "node-")), env }
  if ((await run("node --version", terminal)).startsWith("v20.")) return env
  writeFileSync(join(terminal.cwd, "package.json"), '{ "allowScripts": { "node": true } }')
  await run("npm install node@20", terminal)
  return { ...env, PATH: join(terminal.cwd, "node_modules/node/bin") + delimiter + env.PATH }
}
export const env = await withNode20(usersEnvironment)

/** A repository whose one commit is this working tree. */
export const origin = join(root, "origin")
mkdirSync(origin)
await run(
  `git ls-files -zco --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C '${origin}'`,
  { cwd: process.cwd(), env }
)
await run(
  "git init -q && git add -A && git -c user.name=CI -c user.email=ci@localhost commit -qm tree",
  {
    cwd: origin,
    env
  }
)
