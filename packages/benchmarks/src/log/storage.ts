import type { Storage } from "../programs.ts"

/** Reads the `storage` option from the URL of a contender's module. Default: disk. */
export const storageOf = (module: string): Storage =>
  new URL(module).searchParams.get("storage") === "memory" ? "memory" : "disk"
