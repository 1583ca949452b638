/** The database load of `image-cloud`, with a process killed in the middle. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { execFile } from "node:child_process"
import { promisify } from "node:util"
import { killServer, watchCommands, withCluster } from "./support.ts"

const command =
  "examples/image-cloud/main.ts --mode test-client-db --n 250 --n-servers 3 --json --log"

for (const victim of ["nats-server", "node"])
  withCluster(
    `image-cloud saves 250 documents while the leading ${victim} is killed`,
    function* (nats) {
      let output = ""
      const run = yield* Effect.promise((signal) => {
        const running = promisify(execFile)(process.execPath, [...command.split(" "), nats.url], {
          signal
        })
        running.child.stderr!.on("data", (text) => (output += text))
        return running
      }).pipe(Effect.forkChild)
      yield* Effect.raceFirst(yield* watchCommands(nats, 200), Fiber.join(run))
      if (victim === "node") {
        const lease = yield* Effect.promise(() =>
          nats.api.getMessage("distri_state", { last_by_subj: "distri.*.*.state.lease" })
        )
        const { address } = lease!.json<{ holder: { address: string } }>().holder
        process.kill(Number(new RegExp(`${address} +pid (\\d+)`).exec(output)![1]), "SIGKILL")
      } else yield* killServer(nats, "leader")
      assert.notInclude(output, "Saved on every node")
      const { stdout } = yield* Fiber.join(run)
      process.stdout.write(output)
      assert.deepInclude(JSON.parse(stdout), { failed: 0, saved: 250 })
    }
  )
