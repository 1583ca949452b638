/**
 * Packs Distri once, and installs it once for each release of Effect that is checked. The parts of one
 * `pnpm test-release` share the results, in the folder that it names. They must not ask at the same time.
 */
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { withRepeats } from "../../packages/harness/repeats.ts"

const repository = join(import.meta.dirname, "../..")
const { devDependencies, peerDependencies, version } = JSON.parse(
  fs.readFileSync(join(repository, "package.json"), "utf8")
)

export const shared = (process.env["DISTRI_RELEASE_FOLDER"] ??= (() => {
  const folder = fs.mkdtempSync(join(tmpdir(), "distri-release-"))
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }))
  return folder
})())

/** Returns what the command prints. */
export const run = (command: string, args: ReadonlyArray<string>, cwd = repository) => {
  console.log(`${cwd === repository ? "" : "(outside) "}${command} ${args.join(" ")}`)
  return execFileSync(command, args, { cwd, stdio: [0, "pipe", 2], encoding: "utf8" })
}

/** Has the clone and the project that `checkCommands.ts` makes by following the README. */
export const newcomersFolder = join(shared, "newcomer")

/** `makeDist.js` keeps the copy only if it was built from the same sources. */
const reuseBuild = () => {
  const built = join(newcomersFolder, "distri/dist")
  if (!fs.existsSync(join(built, "package.json"))) return
  fs.rmSync(join(repository, "dist"), { recursive: true, force: true })
  fs.cpSync(built, join(repository, "dist"), { recursive: true })
}

/**
 * Creates a project in `folder`. `create` runs the user's command with further flags. If the README's project has
 * installed the same packages, they are linked from there, which saves a minute. `--all` always installs.
 */
export const createProject = async (
  folder: string,
  create: (flags: string) => Promise<unknown>
) => {
  const installed = ["node_modules", "package-lock.json"].map((name) =>
    join(newcomersFolder, "my-app", name)
  )
  if (withRepeats || !installed.every((path) => fs.existsSync(path))) return void (await create(""))
  await create(" --no-install")
  execFileSync("cp", ["-al", installed[0]!, folder])
  for (const cache of [".cache", ".vite", ".vite-temp", ".package-lock.json"])
    fs.rmSync(join(folder, "node_modules", cache), { recursive: true, force: true })
  execFileSync("cp", [installed[1]!, folder])
}

/** The tarballs of `create-distri`, and of the `distri` in it. */
export const packed = () => {
  const creator = join(shared, `create-distri-${version}.tgz`)
  if (!fs.existsSync(creator)) {
    reuseBuild()
    run("pnpm", ["--filter", "create-distri", "pack", "--pack-destination", shared])
    run("tar", ["-xzf", creator], shared)
  }
  return { creator, distri: join(shared, `package/dist/vendor/distri-${version}.tgz`) }
}

/** The folder of a project that has these packages. */
const install = (name: string, packages: () => ReadonlyArray<string>) => {
  const folder = join(shared, name)
  if (fs.existsSync(join(folder, "package-lock.json"))) return folder
  fs.mkdirSync(folder, { recursive: true })
  fs.writeFileSync(join(folder, "package.json"), '{ "private": true, "type": "module" }')
  const common = ["hono@5", "@hono/node-server@2", ...Object.entries(devDependencies).map(named)]
  run("npm", ["install", "--no-fund", "--no-audit", ...common, ...packages()], folder)
  return folder
}

const named = ([name, range]: readonly [string, unknown]) => `${name}@${range}`
const peer = (name: string) => named([name, peerDependencies[name]])

const effectAt = (release: string) => [`effect@${release}`, `@effect/platform-node@${release}`]
const reactAt = (release: number) =>
  ["react", "react-dom"].flatMap((name) => [`${name}@${release}`, `@types/${name}@${release}`])

const range: string = peerDependencies.effect
const oldestEffect = range.replace("^", "")
const withDriverAt = (release: string) => [
  ...effectAt(release),
  `@effect/sql-pg@${release}`,
  ...reactAt(19),
  // What the programs in `releases` use.
  "better-auth@1.7.30",
  "@better-auth/api-key@1.7.29",
  // Otherwise npm gives the plugin a newer core than that of better-auth, and their types differ.
  "@better-auth/core@1.7.30",
  "vitest@5.1.1",
  `@effect/vitest@${release}`,
  "terser@5.51.4",
  peer("@aws-sdk/client-s3"),
  // docs/guides/runtimes.md names this version, and those of Bun and Deno.
  "esbuild@0.28.2"
]

const packagesByProject = {
  /** The oldest React too, and none of the peers that only some entry points import. */
  oldest: [...effectAt(oldestEffect), ...reactAt(18)],
  recorded: withDriverAt(oldestEffect),
  newest: [...withDriverAt(range), "bun@1.5.0", "deno@2.9.6"]
}

const otherPeers = ["sharp", "@nats-io/jetstream", "@nats-io/transport-node"].map(peer)

/** A project with the tarball of `distri`, its optional peers, and that release of Effect. */
export const project = (name: keyof typeof packagesByProject) =>
  install(name, () => [packed().distri, ...otherPeers, ...packagesByProject[name]])

/** Like the project `recorded`, with another tarball of `distri`. */
export const projectWith = (tarball: string) =>
  install(basename(tarball, ".tgz"), () => [tarball, ...otherPeers, ...packagesByProject.recorded])

/** The release of Effect that a project has. */
export const effectIn = (folder: string): string =>
  JSON.parse(fs.readFileSync(join(folder, "node_modules/effect/package.json"), "utf8")).version
