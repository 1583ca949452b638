/**
 * Checks that the code snippets in the documentation match the examples.
 *
 * If a TypeScript block begins with `// examples/…`, its other lines must appear in that file, in the same
 * order. Run by `pnpm test`.
 */
import { existsSync, globSync, readFileSync } from "node:fs"
import { answerHelp } from "./help.ts"

answerHelp()

const problems: Array<string> = []

for (const document of globSync(["*.md", "docs/**/*.md", "examples/*/*.md"])) {
  const text = readFileSync(document, "utf8")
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
