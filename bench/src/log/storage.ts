import type { Storage } from "../programs.ts"

/** Reads the query parameter `storage` from a benchmark module's `import.meta.url`. Default: disk. */
export const storageOf = (moduleUrl: string): Storage =>
  new URL(moduleUrl).searchParams.get("storage") === "memory" ? "memory" : "disk"
