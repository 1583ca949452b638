/** Detects file changes for `distri dev`. Keep the imports few: `agent.ts` loads this into every node. */
import { statSync } from "node:fs"

/** A value that changes whenever the file is written, replaced, created or deleted. */
export const versionOf = (file: string): string => {
  try {
    const { ino, mtimeMs, size } = statSync(file)
    return `${ino} ${mtimeMs} ${size}`
  } catch {
    return "missing"
  }
}
