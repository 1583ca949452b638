/** Starts what `pnpm conduit` or `pnpm helpdesk` does with three nodes and a built page, on free ports and with its own code and data. */
import assert from "node:assert"
import { mkdtempSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { copyExample } from "./copyExample.ts"
import { launch } from "./launch.ts"

export const startExample = (
  name: string,
  env?: NodeJS.ProcessEnv,
  folder = mkdtempSync(join(tmpdir(), `distri-${name}-`))
) => {
  const anyPort = ["--listen", "--dashboard", "--address"].flatMap((flag) => [flag, "127.0.0.1:0"])
  const [example, ...subfolders] = name.split("/")
  const copy = realpathSync(mkdtempSync(join(tmpdir(), `distri-${example}-copy-`)))
  copyExample(example!, copy)
  const command = ["packages/cli/src/bin.ts", "dev", join(copy, ...subfolders, "main.ts")]
  const args = [...command, ...anyPort, "--nodes=3", "--build-page", "--data", folder, "--json"]
  const dev = launch(process.execPath, args, {
    cwd: join(import.meta.dirname, "../.."),
    env: { ...process.env, ...env },
    stopSignal: "SIGTERM"
  })
  let leaderPid: number | undefined
  const url = new Promise<string>((resolve, reject) => {
    void dev.ended.then(() => reject(new Error(`the cloud did not serve:\n${dev.output()}`)))
    createInterface(dev.child.stdout!).on("line", (line) => {
      const { gateway, leader, pid } = JSON.parse(line)
      if (leader !== undefined) leaderPid = pid
      if (gateway !== undefined) resolve(gateway)
    })
  })
  return {
    folder,
    url,
    printed: dev.printed,
    leaderPid: () => leaderPid,
    killLeader: () => {
      assert(leaderPid, "no leader is known")
      process.kill(leaderPid, "SIGKILL")
      leaderPid = undefined
    },
    stop: async () => {
      await dev.stop()
      for (const each of [folder, copy]) rmSync(each, { recursive: true, force: true })
    }
  }
}
