/** Shared by the supervisor and its agent, which must start quickly and so imports little. */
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
