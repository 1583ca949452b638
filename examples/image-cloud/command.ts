/**
 * Runs the commands of this example as a user does, in processes of their own, for the tests.
 */
import * as Effect from "effect/Effect"
import type { Ended } from "../../packages/harness/launch.ts"
import { runScript, startScript } from "../../packages/harness/ProgramProcess.ts"

export type { Ended }

/** Starts `node FILE ARGS`. It is stopped when the scope closes. */
export const start = (file: "main.ts" | "demo.ts", args: ReadonlyArray<string>) =>
  Effect.map(startScript([`${import.meta.dirname}/${file}`, ...args]), (script) => ({
    pid: script.process.pid!,
    output: script.outputs,
    ended: Effect.promise(() => script.ended)
  }))

/** Runs a command to its end. */
export const run = (file: "main.ts" | "demo.ts", ...args: ReadonlyArray<string>) =>
  runScript(`${import.meta.dirname}/${file}`, ...args)

/** The object in the last line of stdout. */
export const lastLine = ({ stdout }: Ended): unknown =>
  JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "")

/** Parses the started servers from a command's output. */
export const serversIn = (text: string) =>
  Array.from(text.matchAll(/^ {2}(\S+) {2}pid (\d+)$/gm), ([, address, pid]) => ({
    address: address!,
    pid: Number(pid)
  }))

export const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
