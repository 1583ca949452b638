/** A release whose nodes and clients can be run: this checkout, or the package in `releases/previous`. */
import { release } from "@distri/rpc/wire/release"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Version from "effect/Version"
import * as childProcess from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"

export interface Release {
  /** What people call it in the output. */
  readonly side: "old" | "new"
  /** The folder of `node.ts` and `client.ts`, where their imports find the packages of this release. */
  readonly programs: string
  /** The version of Distri, which its nodes must report. */
  readonly version: string
  /** Its processes share what Node.js has compiled: they start in half the time. */
  readonly environment: { readonly NODE_COMPILE_CACHE: string }
}

/** The previous release could not be installed. */
export class NoRelease extends Schema.TaggedError<NoRelease>()("NoRelease", {
  problem: Schema.String
}) {
  override get message() {
    return this.problem
  }
}

const make = (folder: string, known: Omit<Release, "environment">): Release => ({
  ...known,
  environment: { NODE_COMPILE_CACHE: path.join(folder, "compiled") }
})

/** This checkout. What Node.js compiles of it is kept in `folder`. */
export const checkout = (folder: string, programs: string): Release =>
  make(folder, { side: "new", programs, version: release })

const previousFolder = path.join(import.meta.dirname, "../../../releases/previous")

/** The tarball of the previous release. */
export const previousPackage = (): string =>
  path.join(previousFolder, fs.globSync("distri-*.tgz", { cwd: previousFolder })[0]!)

/** Installs the previous release in `folder`, which is empty, with this checkout's Effect and a copy of `programs`. */
export const installPrevious = Effect.fnUntraced(function* (folder: string, programs: string) {
  fs.writeFileSync(path.join(folder, "package.json"), `{ "private": true, "type": "module" }`)
  const peers = ["effect", "@effect/platform-node", "@effect/sql-pg"].map(
    (name) => `${name}@${Version.getCurrentVersion()}`
  )
  const flags = ["--no-fund", "--no-audit", "--loglevel=error", "--prefer-offline"]
  yield* npm(["install", ...flags, previousPackage(), ...peers], folder)
  // Node.js strips types outside of node_modules only.
  const copied = path.join(folder, "program")
  fs.cpSync(programs, copied, { recursive: true })
  importFromDistri(copied)
  const manifest = fs.readFileSync(path.join(folder, "node_modules/distri/package.json"), "utf8")
  return make(folder, { side: "old", programs: copied, version: JSON.parse(manifest).version })
})

/** Replaces the names of the workspace's packages with the entry points of `distri`. */
const importFromDistri = (folder: string) => {
  for (const name of fs.readdirSync(folder)) {
    const file = path.join(folder, name)
    const code = fs.readFileSync(file, "utf8")
    fs.writeFileSync(
      file,
      code.replaceAll('"@distri/core"', '"distri"').replaceAll('"@distri/', '"distri/')
    )
  }
}

const npmMaxMs = 180_000

const npm = (args: ReadonlyArray<string>, cwd: string) =>
  Effect.callback<void, NoRelease>((resume) => {
    const options = { cwd, timeout: npmMaxMs, killSignal: "SIGKILL" } as const
    const child = childProcess.execFile("npm", args, options, (error, _, stderr) => {
      const said = stderr.trim().split("\n").slice(0, 5).join("\n")
      const late = `it did not end within ${npmMaxMs / 1000} s`
      const why = child.killed ? late : said || error?.message
      const problem = `npm could not install the previous release: ${why}`
      resume(error === null ? Effect.void : Effect.fail(new NoRelease({ problem })))
    })
    return Effect.sync(() => void child.kill("SIGKILL"))
  })
