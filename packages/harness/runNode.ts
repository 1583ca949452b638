/** Replaces `spawnSync` in tests, which would block the runner's detection of a hang. */
import { onTestFinished } from "vitest"
import { capture, type Ended, type Options } from "./launch.ts"

/** Runs Node.js until it exits. The process is killed if the current test ends first. */
export const runNode = (args: ReadonlyArray<string>, options?: Options): Promise<Ended> => {
  const { ended, process: child } = capture(process.execPath, args, options)
  onTestFinished(() => void child.kill("SIGKILL"))
  return ended
}
