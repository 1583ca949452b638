/** Writes small projects into temporary folders. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { onTestFinished } from "vitest"

/** The folder is removed after the test. */
export const folderWith = (files: Record<string, string>) => {
  const folder = mkdtempSync(join(tmpdir(), "distri-check-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, text] of Object.entries({ "package.json": '{"type":"module"}', ...files })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return folder
}

/** With `distri` and `effect` installed. */
export const projectWith = (files: Record<string, string>) => {
  const folder = folderWith(files)
  mkdirSync(join(folder, "node_modules"), { recursive: true })
  for (const name of ["distri", "effect"])
    symlinkSync(
      join(import.meta.dirname, "../../../../examples/chat/node_modules", name),
      join(folder, "node_modules", name)
    )
  return folder
}
