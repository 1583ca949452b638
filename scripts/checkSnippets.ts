/**
 * Checks that the code snippets in the documentation match the examples.
 *
 * If a TypeScript block begins with `// examples/…`, its other lines must appear in that file, in the same
 * order. What a page imports from Distri must be exported by that entry point of `distri`. Run by `pnpm test`,
 * after `tsc -b`.
 */
import { existsSync, globSync, readFileSync } from "node:fs"
import { exportsOf } from "./declarations.ts"
import { entryPoints } from "./entryPoints.ts"
import { answerHelp } from "./help.ts"

answerHelp()

const problems: Array<string> = []
const exported = new Map(
  entryPoints.map((entry) => [entry.specifier, exportsOf(entry.declarations)])
)

for (const document of globSync(["*.md", "docs/**/*.md", "examples/*/*.md"])) {
  const text = readFileSync(document, "utf8")
  for (const [, list = "", from] of text.matchAll(/(?:\{([^{}]*)\} )?from "(@?distri\b[^"]*)"/g)) {
    const names = exported.get(from!)
    if (names === undefined)
      problems.push(`${document} imports ${from}, which is no entry point of distri`)
    else
      for (const [, name] of list.matchAll(/(?:type )?(\w+)(?: as \w+)?/g))
        if (!names.has(name!))
          problems.push(`${document} imports ${name}, which ${from} does not export`)
  }
  for (const [, file, code] of text.matchAll(/```ts\n\/\/ (examples\/\S+)\n([^]*?)```/g)) {
    if (!existsSync(file!)) {
      problems.push(`${document} quotes ${file}, which does not exist`)
      continue
    }
    let rest = readFileSync(file!, "utf8").split("\n")
    for (const line of code!.split("\n").filter((line) => line.trim() !== "")) {
      const at = rest.indexOf(line)
      if (at < 0)
        problems.push(
          `${document} quotes ${file}, but this line is missing or out of order: ${line}`
        )
      rest = rest.slice(at + 1)
    }
  }
}
for (const problem of problems) console.error(problem)
if (problems.length > 0) process.exitCode = 1
