/** Starts what `pnpm conduit` does, on free ports and with a data folder of its own. */
import assert from "node:assert"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"

export const startConduit = () => {
  const folder = mkdtempSync(join(tmpdir(), "distri-conduit-"))
  const anyPort = ["--listen", "--dashboard", "--address"].flatMap((flag) => [flag, "127.0.0.1:0"])
  const command = ["packages/cli/src/bin.ts", "dev", "examples/conduit/main.ts"]
  const dev = spawn(process.execPath, [...command, ...anyPort, "--data", folder, "--json"], {
    cwd: join(import.meta.dirname, "../../.."),
    stdio: ["ignore", "pipe", "inherit"]
  })
  const ended = once(dev, "close")
  let leaderPid: number | undefined
  const url = new Promise<string>((resolve, reject) => {
    void ended.then(() => reject(new Error("the cloud ended before it served")))
    createInterface(dev.stdout).on("line", (line) => {
      const { gateway, leader, pid } = JSON.parse(line)
      if (leader !== undefined) leaderPid = pid
      if (gateway !== undefined) resolve(gateway)
    })
  })
  return {
    url,
    killLeader: () => {
      assert(leaderPid, "no leader is known")
      process.kill(leaderPid, "SIGKILL")
      leaderPid = undefined
    },
    stop: async () => {
      dev.kill()
      await ended
      rmSync(folder, { recursive: true })
    }
  }
}
