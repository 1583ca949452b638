#!/usr/bin/env node
/** Copies the template into a new folder, and installs its dependencies. JavaScript, so that Node.js 20 runs it. */
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, delimiter, join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"

const help = `Creates a Distri application: a real-time web app with login, a client, tests and deployment files.

  create-distri [FOLDER] [--no-install]
  npx -y pnpm@12 new [FOLDER] [--no-install]    in a clone of Distri

  FOLDER         a new or empty folder. Default: my-app
  --no-install   does not run "npm install"`

const template = fileURLToPath(new URL("dist", import.meta.url))
/** Exists only in a clone of Distri. The package has the finished template instead. */
const templateMaker = fileURLToPath(new URL("makeTemplate.ts", import.meta.url))
const print = (text) => process.stdout.write(`${text}\n`)

/** A name that is valid for an npm package, a container image and a cloud. */
const nameOf = (folder) =>
  basename(folder)
    .normalize("NFD")
    .replaceAll(/\p{M}/gu, "")
    .toLowerCase()
    .slice(0, 50)
    .match(/[a-z\d]+/g)
    ?.join("-") ?? "my-app"

/** The environment of the user's terminal: npx and pnpm have put their own programs, even a Node.js, on the PATH. */
const env = {
  ...process.env,
  PATH: (process.env.PATH ?? "")
    .split(delimiter)
    .filter((folder) => !/node_modules[\\/]\.bin/.test(folder))
    .join(delimiter)
}

const makeTemplate = () => {
  print("Building Distri ...")
  const { status } = spawnSync(process.execPath, [templateMaker], { stdio: "inherit" })
  if (status !== 0) throw new Error("Distri could not be built; nothing was created")
}

const copyTemplate = (source, target, name) => {
  mkdirSync(target, { recursive: true })
  for (const entry of readdirSync(source, { withFileTypes: true })) {
    // npm leaves .gitignore out of a package, so the template has _gitignore.
    const [from, to] = [join(source, entry.name), join(target, entry.name.replace(/^_/, "."))]
    if (entry.name === "vendor") cpSync(from, to, { recursive: true })
    else if (entry.isDirectory()) copyTemplate(from, to, name)
    else writeFileSync(to, readFileSync(from, "utf8").replaceAll("my-app", name))
  }
}

/** npm scripts prefer the project's own `node` to the one on the PATH. */
const addNodeIfTooOld = (folder) => {
  const { stdout } = spawnSync("node --version", { encoding: "utf8", env, shell: true })
  const [major, minor] = stdout.slice(1).split(".").map(Number)
  if (major >= 24 || (major === 22 && minor >= 19)) return
  print(
    `This machine has Node.js ${stdout.trim() || "nowhere on the PATH"}, so the project gets its own Node.js 24.`
  )
  const file = join(folder, "package.json")
  const manifest = JSON.parse(readFileSync(file, "utf8"))
  manifest.devDependencies.node = "24.x"
  // Its install script fetches the program.
  manifest.allowScripts = { node: true }
  writeFileSync(file, `${JSON.stringify(manifest, undefined, 2)}\n`)
}

const install = (folder) => {
  print("Installing the dependencies ...")
  const { status } = spawnSync("npm install --no-audit --no-fund --loglevel error", {
    cwd: folder,
    env,
    shell: true,
    stdio: "inherit"
  })
  if (status !== 0)
    throw new Error(
      `the files are written, but the installation failed; run "npm install" in ${folder}`
    )
}

const main = () => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: { help: { type: "boolean", short: "h" }, "no-install": { type: "boolean" } }
  })
  if (values.help) return print(help)
  const [folder = "my-app", ...others] = positionals
  if (others.length > 0) throw new Error("name one folder; put a name with spaces in quotes")
  // The check and the copy must see the same folder, also in "missing/../app".
  const path = resolve(folder)
  if (existsSync(path) && readdirSync(path).some((name) => name !== ".git" && name !== ".DS_Store"))
    throw new Error(`${folder} is not empty; name a new or empty folder`)
  if (existsSync(templateMaker)) makeTemplate()
  copyTemplate(template, path, nameOf(path))
  addNodeIfTooOld(path)
  if (!values["no-install"]) install(path)
  const steps = [
    `cd ${/^[\w./-]+$/.test(folder) ? folder : `'${folder.replaceAll("'", "'\\''")}'`}`,
    ...(values["no-install"] ? ["npm install"] : []),
    "npm run dev      # the page and the dashboard",
    "npm run client   # in a second terminal"
  ]
  return print(`\nCreated ${folder}. Next:\n\n  ${steps.join("\n  ")}`)
}

try {
  main()
} catch (error) {
  process.stderr.write(`error: ${error.message}\n`)
  process.exitCode = 1
}
