/** A release whose nodes and clients can be run: this checkout, or one that is installed from its packages. */
import * as Handshake from "@distri/core/rpc/Handshake"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as childProcess from "node:child_process"
import * as fs from "node:fs"
import { createRequire } from "node:module"
import * as path from "node:path"
import * as Language from "../../store/src/command/Language.ts"

export interface Release {
  /** What people call it in the output. */
  readonly side: "old" | "new"
  /** The folder of `node.ts` and `client.ts`, where their imports find the packages of this release. */
  readonly programs: string
  /** The version of Distri, which its nodes must report. */
  readonly version: string
  readonly effectVersion: string
  /** The highest language of its log. */
  readonly language: number
  /** Its processes share what Node.js has compiled: they start in half the time. */
  readonly environment: { readonly NODE_COMPILE_CACHE: string }
}

/** The release cannot be run. The message says what to do. */
export class NoRelease extends Schema.TaggedError<NoRelease>()("NoRelease", {
  problem: Schema.String
}) {
  override get message() {
    return this.problem
  }
}

/** The version of the package that a program in `folder` finds under this name. */
const versionOf = (folder: string, name: string): string | undefined => {
  const places = createRequire(path.join(folder, "node.ts")).resolve.paths(name) ?? []
  const found = places.map((place) => path.join(place, name, "package.json")).find(fs.existsSync)
  return found === undefined ? undefined : JSON.parse(fs.readFileSync(found, "utf8")).version
}

const make = (folder: string, known: Omit<Release, "effectVersion" | "environment">): Release => ({
  ...known,
  effectVersion: versionOf(known.programs, "effect") ?? "unknown",
  environment: { NODE_COMPILE_CACHE: path.join(folder, "compiled") }
})

/** This checkout. What Node.js compiles of it is kept in `folder`. */
export const checkout = (folder: string, programs: string): Release =>
  make(folder, { side: "new", programs, version: Handshake.release, language: Language.latest })

const refuse = (problem: string) => Effect.fail(new NoRelease({ problem }))

/**
 * The packages in `folder`; fails before anything is installed if there are none. `folder` may also be the
 * tarball of the single package `distri`.
 */
export const packagesIn = (folder: string): Effect.Effect<ReadonlyArray<string>, NoRelease> =>
  Effect.suspend(() => {
    if (!fs.existsSync(folder)) return refuse(`there is no folder or tarball ${folder}`)
    if (!fs.statSync(folder).isDirectory()) {
      return folder.endsWith(".tgz")
        ? Effect.succeed([path.resolve(folder)])
        : refuse(`${folder} is neither a folder nor a .tgz file`)
    }
    const files = fs
      .readdirSync(folder)
      .filter((file) => file.endsWith(".tgz"))
      .toSorted()
    const lacking = ["distri-core-", "distri-node-"].filter(
      (start) => !files.some((file) => file.startsWith(start))
    )
    return lacking.length === 0
      ? Effect.succeed(files.map((file) => path.resolve(folder, file)))
      : refuse(
          `${folder} holds no ${lacking.map((start) => `${start}*.tgz`).join(" and no ")}; ` +
            `it must hold all packages of the earlier release, as "pnpm pack" writes them`
        )
  })

/** Installs the packages in `folder`, which is empty, and puts the programs beside them. */
export const install = Effect.fnUntraced(function* (
  packages: ReadonlyArray<string>,
  folder: string,
  programs: string
) {
  fs.writeFileSync(path.join(folder, "package.json"), `{ "private": true, "type": "module" }`)
  yield* npm(
    ["install", "--no-fund", "--no-audit", "--loglevel=error", "--prefer-offline", ...packages],
    folder
  )
  // Node.js strips types outside of node_modules only.
  const copied = path.join(folder, "program")
  fs.cpSync(programs, copied, { recursive: true })
  const single = versionOf(copied, "distri")
  if (single !== undefined) importFromSinglePackage(copied)
  const version = single ?? versionOf(copied, "@distri/core")
  if (version === undefined)
    return yield* refuse(`${packages.join(", ")} is not a release of Distri`)
  // 0.2.0 has language 4, but the programs of the upgrade need no more than 3.
  const language = single === undefined ? 1 : single === "0.0.0" ? 2 : 3
  return make(folder, { side: "old", programs: copied, version, language })
})

const importFromSinglePackage = (folder: string) => {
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
      const problem = `npm could not install the earlier release: ${why}`
      resume(error === null ? Effect.void : Effect.fail(new NoRelease({ problem })))
    })
    return Effect.sync(() => void child.kill("SIGKILL"))
  })
