import { readFileSync } from "node:fs"

/** If a script is run with `--help`, prints the script's header comment and `moreLines`, and exits. */
export const answerHelp = (...moreLines: ReadonlyArray<string>) => {
  if (!process.argv.some((argument) => argument === "--help" || argument === "-h")) return
  const [, comment = ""] = /^\/\*\*([^]*?)\*\//.exec(readFileSync(process.argv[1]!, "utf8")) ?? []
  console.log(comment.replaceAll(/^ \* ?/gm, "").trim())
  for (const line of moreLines) console.log(line)
  process.exit()
}
