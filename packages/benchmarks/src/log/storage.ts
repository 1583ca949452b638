import type { Storage } from "../programs.ts"

/** Reads the `storage` option from the URL of a contender's module. Default: disk. */
export const storageOf = (moduleUrl: string): Storage =>
  new URL(moduleUrl).searchParams.get("storage") === "memory" ? "memory" : "disk"
