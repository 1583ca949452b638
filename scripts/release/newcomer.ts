/**
 * What a newcomer has: a terminal with Node.js 20, an empty folder, and a clone of the repository.
 *
 * The parts of one `pnpm test-release` share the clone. The first part finds it fresh, and the later ones reuse what
 * that part has installed and built.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { newcomersFolder } from "./projects.ts"
import { run, usersEnvironment } from "./shell.ts"

export const root = newcomersFolder
mkdirSync(root, { recursive: true })
process.on("SIGINT", () => process.exit(130))

const withNode20 = async (env: NodeJS.ProcessEnv) => {
  if ((await run("node --version", { cwd: root, env })).startsWith("v20.")) return env
  const cwd = join(root, "node-20")
  mkdirSync(cwd, { recursive: true })
  writeFileSync(join(cwd, "package.json"), '{ "allowScripts": { "node": true } }')
  await run("npm install node@20", { cwd, env })
  return { ...env, PATH: join(cwd, "node_modules/node/bin") + delimiter + env.PATH }
}
export const env = await withNode20(usersEnvironment)

/** A repository whose one commit is this working tree. */
export const origin = join(root, "origin")

/** The tutorial's command, which has already run in `root`. */
export const cloneCommand = "git clone URL distri"
export const clone = join(root, "distri")

if (!existsSync(clone)) {
  mkdirSync(origin)
  await run(
    `git ls-files -zco --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C '${origin}'`,
    { cwd: process.cwd(), env }
  )
  await run(
    "git init -q && git add -A && git -c user.name=CI -c user.email=ci@localhost commit -qm tree",
    { cwd: origin, env }
  )
  await run(cloneCommand.replace("URL", origin), { cwd: root, env })
}
