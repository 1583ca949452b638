/**
 * Checks that the code in the documentation is code that the compiler has checked. Run by `pnpm test`, after
 * `tsc -b`.
 *
 * - A block of TypeScript or JavaScript in README.md or `docs` begins with the path of a file, such as
 *   `// examples/guides/users.ts`. Its other lines appear in that file, in the same order.
 * - What a page imports from Distri is exported by that entry point of `distri`.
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

/** `scripts/release` runs the blocks of `docs/start`, and those of the API are generated. */
const mustQuote = /^(README\.md|docs\/(?!start\/|reference\/api\/))/
const blocks = /^ *```(?:[jt]sx?|(?:java|type)script)\n(.*)\n([^]*?)^ *```$/gm
const checkedFile = /^\/\/ ((?:examples|packages|scripts)\/\S+\.(?:tsx?|mjs))$/

const checkImports = (document: string, text: string) => {
  for (const [, list = "", from] of text.matchAll(/(?:\{([^{}]*)\} )?from "(@?distri\b[^"]*)"/g)) {
    const names = exported.get(from!)
    if (names === undefined)
      problems.push(`${document} imports ${from}, which is no entry point of distri`)
    else
      for (const [, name] of list.matchAll(/(?:type )?(\w+)(?: as \w+)?/g))
        if (!names.has(name!))
          problems.push(`${document} imports ${name}, which ${from} does not export`)
  }
}

const checkQuote = (document: string, file: string, code: string) => {
  let rest = readFileSync(file, "utf8").split("\n")
  for (const line of code.split("\n").filter((line) => line.trim() !== "")) {
    const at = rest.indexOf(line)
    if (at < 0)
      problems.push(`${document} quotes ${file}, but this line is missing or out of order: ${line}`)
    rest = rest.slice(at + 1)
  }
}

for (const document of globSync(["*.md", "docs/**/*.md", "examples/*/*.md"])) {
  const text = readFileSync(document, "utf8")
  checkImports(document, text)
  for (const [, firstLine, code] of text.matchAll(blocks)) {
    const file = checkedFile.exec(firstLine!)?.[1]
    if (file === undefined) {
      if (mustQuote.test(document))
        problems.push(
          `${document} has code that quotes no file; put it into examples/guides, and begin the block with that path: ${firstLine}`
        )
    } else if (existsSync(file)) checkQuote(document, file, code!)
    else problems.push(`${document} quotes ${file}, which does not exist`)
  }
}
for (const problem of problems) console.error(problem)
if (problems.length > 0) process.exitCode = 1
