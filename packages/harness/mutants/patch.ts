/** Applies patches to the text of source files. The files stay as they are. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

/** `before` must occur exactly once in the file. */
export type Patch = readonly [file: string, before: string, after: string]

/** The text of each file in `folder` that the patches change. Throws if a patch no longer matches. */
export const patched = (folder: string, patches: ReadonlyArray<Patch>): Map<string, string> => {
  const texts = new Map<string, string>()
  for (const [file, before, after] of patches) {
    const parts = (texts.get(file) ?? readFileSync(join(folder, file), "utf8")).split(before)
    if (parts.length !== 2)
      throw new Error(`${file} has the text of a patch ${parts.length - 1} times:\n${before}`)
    texts.set(file, parts.join(after))
  }
  return texts
}

/** `rule` is the rule of SPEC.md that the bug is made to break. */
export const bug = (rule: string, ...patches: ReadonlyArray<Patch>) => ({ rule, patches })
