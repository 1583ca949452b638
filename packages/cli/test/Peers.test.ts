/** Runs the commands for peers beside a node of this process. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { eachItem } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import * as fs from "node:fs"
import * as path from "node:path"
import { buffer, text } from "node:stream/consumers"
import { newFolder } from "../../harness/newFolder.ts"
import { newSecret, startCloud } from "../../harness/peer/cloud.ts"
import { commands } from "./inProcess.ts"

const bin = path.resolve(import.meta.dirname, "../src/bin.ts")

it.live("invite, enrol, share, peers and view take a file to another peer and back", () =>
  Effect.gen(function* () {
    const [cwd, secret] = [yield* newFolder, newSecret()]
    const { join, seeds } = yield* startCloud(cwd, secret)
    const distri = (line: string, variables = {}) =>
      Effect.suspend(() => {
        const env = {
          ...process.env,
          DISTRI_KEY: undefined,
          DISTRI_NODES: undefined,
          DISTRI_PEER: "ana",
          ...variables
        }
        const child = spawn(process.execPath, [bin, ...line.split(" ")], { cwd, env })
        const output = Promise.all([buffer(child.stdout), text(child.stderr), once(child, "exit")])
        const ended = Effect.map(
          Effect.promise(() => output),
          ([stdout, stderr, [status]]) => ({ stdout, stderr, status })
        )
        // It has ended before its folder is removed.
        return Effect.onInterrupt(ended, () =>
          Effect.andThen(
            Effect.sync(() => child.kill()),
            ended
          )
        )
      })
    const invite = yield* distri("invite ana --for 1h", {
      DISTRI_KEY: secret,
      DISTRI_NODES: seeds.join()
    })
    assert.match(String((yield* distri(`enrol ${invite.stdout}`)).stdout), /^enrolled as ana/)

    const bytes = randomBytes(300_000)
    const ben = yield* join("ben")
    const ana = yield* ben.findPeer("ana")
    yield* ben.publishInfo([{ name: "dog.jpg", bytes }])
    const refused = yield* distri("view ben dog.jpg --out cat.jpg")
    assert.match(refused.stderr, /^error: there is no such grant.*--ask N/)
    assert.deepStrictEqual([refused.status, fs.existsSync(path.join(cwd, "cat.jpg"))], [1, false])
    const asked = Stream.runHead(eachItem(ben.inboxQueueChanges))
    yield* Effect.forkScoped(Effect.andThen(asked, ben.grantResource(ana.id, "dog.jpg", 2)))
    const viewed = yield* distri("view ben dog.jpg --ask 10 --relayed")
    assert.match(viewed.stderr, /dog.jpg of ben: 300 kB, relayed, 1 view left/)
    assert.isTrue(bytes.equals(viewed.stdout))

    fs.writeFileSync(path.join(cwd, "cat.jpg"), bytes)
    yield* Effect.forkScoped(distri("share cat.jpg --with ben --views 3"))
    yield* Stream.runHead(eachItem(ben.availableResourcesChanges))
    const { remaining, ...back } = yield* ben.accessResource(ana.id, "cat.jpg")
    assert.deepStrictEqual([bytes.equals(back.bytes), remaining], [true, 2])
    assert.strictEqual(
      String((yield* distri("peers")).stdout),
      `ana  ${ana.id}\n  cat.jpg  301 kB\nben  ${ben.id}\n  dog.jpg  301 kB\n`
    )
  })
)

it.live("[AC16] invite refuses the name of the gateway's key", () =>
  Effect.map(commands().error("invite gateway"), (error) =>
    assert.include(error, "is the name of a client key")
  )
)

it.live("enrol asks for an invite in UTF-8", () =>
  Effect.map(
    commands().error("enrol", { stdin: Buffer.from("\uFEFFinvite", "utf16le") }),
    (message) => assert.include(message, "save it as UTF-8")
  )
)
