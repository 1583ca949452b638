/** Reads the tutorial's code blocks, and makes its changes to a project's files. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

export interface Block {
  readonly language: string
  readonly code: string
  /** What the `text` block that follows says the command prints. In it, `…` stands for any text. */
  readonly prints: RegExp
}

const patternOf = (output: string) =>
  new RegExp(
    output
      .split(/…|\n/)
      .map((part) => part.trim().replace(/\W/g, "\\$&"))
      .join("[^]*?")
  )

/** The blocks of each numbered section. */
export const sectionsOf = (page: string): ReadonlyArray<ReadonlyArray<Block>> =>
  page
    .split(/^## \d+\. /m)
    .slice(1)
    .map((section) =>
      Array.from(
        section.matchAll(/^```(\w+)\n([^]*?)^```\n(?:\n```text\n([^]*?)^```)?/gm),
        ([, language, code, output = ""]) => ({
          language: language!,
          code: code!,
          prints: patternOf(output)
        })
      )
    )

const side = (hunk: string, other: RegExp) => hunk.replace(other, "").replace(/^[ +-]/gm, "")

/** The first line of the block names its file. A `diff` changes the file, and any other block replaces it. */
export const edit = (folder: string, { code, language }: Block) => {
  const [, name] = /^ ?\/\/ (\S+)\n/.exec(code) ?? []
  if (name === undefined) throw new Error(`this block names no file:\n${code}`)
  console.log(`${language === "diff" ? "change" : "write"} ${name}`)
  const file = join(folder, name)
  if (language !== "diff") return writeFileSync(file, code)
  let text = readFileSync(file, "utf8")
  for (const hunk of code.split(/^ \.\.\.\n/m).slice(1)) {
    const parts = text.split(side(hunk, /^\+.*\n/gm))
    if (parts.length !== 2) throw new Error(`this does not match one place of ${name}:\n${hunk}`)
    text = parts.join(side(hunk, /^-.*\n/gm))
  }
  return writeFileSync(file, text)
}
