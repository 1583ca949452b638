/** `distri build`: writes a folder from which a program starts sooner, and with less memory. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { textFlag } from "../terminal/Flags.ts"
import { describe, report } from "../terminal/Output.ts"
import { failCommand, UserError } from "../terminal/Program.ts"

const filesArgument = Argument.String("FILE").pipe(
  Argument.variadic(),
  Argument.withDescription(
    "The main module, and then any that the program imports by a computed path. Default: main.ts"
  )
)

export const build = Command.make(
  "build",
  { files: filesArgument, out: textFlag("out", "FOLDER", "Replaces this folder. Default: dist") },
  Effect.fnUntraced(function* ({ files, out = "dist" }) {
    const roots = files.length > 0 ? files : ["main.ts"]
    for (const file of roots.filter((each) => !existsSync(each)))
      return yield* failCommand(`there is no ${file}; name the main module: distri build FILE`)
    const { makeBuild } = yield* Effect.tryPromise({
      try: () => import("./bundle.ts"),
      catch: (cause) =>
        new UserError({
          issue: `the bundler cannot be loaded; run "npm install --save-dev rolldown"\n${cause}`
        })
    })
    yield* Effect.tryPromise({
      try: async () => {
        mkdirSync(out, { recursive: true })
        const earlier = readdirSync(out)
        if (earlier.length > 0 && !earlier.includes("distri-build.json"))
          throw new Error(
            `${out} has other files than a build; delete it, or name another folder with --out`
          )
        const built = await makeBuild(
          roots.map((file) => realpathSync(file)),
          realpathSync(out)
        )
        // A running program has `origins.bin` open, so no file is changed in place.
        for (const name of earlier) rmSync(join(out, name))
        for (const [name, content] of built) writeFileSync(join(out, name), content)
      },
      catch: (error) => new UserError({ issue: (error as Error).message })
    })
    const main = join(out, "main.js")
    yield* report({ main }, `built ${out}; start the program with: node ${main}`)
  })
).pipe(
  describe(
    "Bundles a program for production, so that it starts sooner and needs less memory. The build belongs to its project, and needs that project's files and node_modules",
    "distri build",
    "distri build src/main.ts src/plugins/*.ts"
  )
)
