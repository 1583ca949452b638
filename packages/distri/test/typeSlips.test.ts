/** What the compiler says about the handlers in `typeSlips.txt`. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { API, type Diagnostic } from "typescript/unstable/sync"
import { onTestFinished } from "vitest"

const source = fs.readFileSync(`${import.meta.dirname}/typeSlips.txt`, "utf8")

it("[FN46] a slip is a short error at its handler, and right handlers compile", () => {
  const expected = source
    .split("\n")
    .flatMap((line, at) => (line.startsWith("//! ") ? [{ line: at + 2, text: line.slice(4) }] : []))
  const errors = compile().map((error) => ({
    line: source.slice(0, error.pos).split("\n").length,
    lines: linesOf(error)
  }))
  assert.deepStrictEqual(
    errors.map(({ line }) => line),
    expected.map(({ line }) => line),
    JSON.stringify(errors, undefined, 1)
  )
  for (const [at, { lines }] of errors.entries()) {
    assert.include(lines.join("\n"), expected[at]!.text)
    assert.isAtMost(lines.length, 2, lines.join("\n"))
  }
})

const linesOf = ({ messageChain = [], text }: Diagnostic): ReadonlyArray<string> => [
  text,
  ...messageChain.flatMap(linesOf)
]

/** Checks that one file. The command `tsc` would check all sources that it imports, and take ten times as long. */
const compile = () => {
  const folder = fs.mkdtempSync(join(tmpdir(), "distri-slips-"))
  const [file, config] = [join(folder, "slips.mts"), join(folder, "tsconfig.json")]
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    module: "nodenext",
    noEmit: true,
    allowImportingTsExtensions: true
  }
  fs.symlinkSync(join(import.meta.dirname, "../node_modules"), join(folder, "node_modules"))
  fs.writeFileSync(file, source)
  fs.writeFileSync(config, JSON.stringify({ compilerOptions, files: [file] }))
  const compiler = new API({ cwd: folder })
  onTestFinished(() => {
    compiler.close()
    fs.rmSync(folder, { recursive: true })
  })
  const [project] = compiler.updateSnapshot({ openProjects: [config] }).getProjects()
  return project!.program.getSemanticDiagnostics(file).toSorted((a, b) => a.pos - b.pos)
}
