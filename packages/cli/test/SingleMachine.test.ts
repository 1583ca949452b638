/** The commands with which an operator restores a single node, and shrinks a cloud. */
import { assert, it } from "@effect/vitest"
import type { Stats } from "@distri/core"
import { Deployment } from "@distri/core/cloud/options/Deployment"
import * as FolderStorage from "@distri/node/FolderStorage"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as fs from "node:fs"
import * as FreePorts from "../../harness/FreePorts.ts"
import { newFolder } from "../../harness/newFolder.ts"
import { long } from "../../harness/tags.ts"
import { obstacleTo } from "../src/RemoveNode.ts"
import { commands, run, startNode } from "./inProcess.ts"

// Each letter is a node, a is the leader, and w is compute-only.
it.each([
  ["a", "abc", "abc", /^none/],
  ["c", "abc", "ab", /^none/],
  ["d", "abc", "abd", /^none/],
  ["b", "ab", "ab", /^none/],
  ["a", "a", "ab", /^none/],
  ["b", "abcde", "abcd", /^none/],
  ["b", "abc", "ab", /quorum; first start or remove c$/],
  ["a", "abcde", "abc", /quorum; first start or remove d, e$/],
  ["a", "a", "aw", /only voter, and compute-only nodes cannot vote/],
  ["a", "a", "awb", /^none/],
  ["a", "a", "a", /only voter/],
  ["a", "abc", "c", /distri recover/],
  ["b", "", "ab", /PostgreSQL.*stop b/]
])(
  "[DP6] the obstacle to removing %s from the voters '%s' while %s run",
  (node, voters, up, expected) => {
    const shared = { voters: voters.split(""), state: "ready", leader: "a", term: 1, survives: 0 }
    const replied = up
      .split("")
      .map((name) => ({ ...shared, node: name, role: name === "a" ? "leader" : "voter" }))
    assert.match(
      obstacleTo(node, replied as object as Array<Stats.Stats>, up.match(/w/) ?? []) ?? "none",
      expected
    )
  }
)

it("[DP6] a node that has just joined, and knows no voters, is no sign of an engine", () => {
  const joined = { node: "c", voters: [], state: "catchingUp", leader: "a", term: 1, survives: 0 }
  const replied = [
    { ...joined, node: "a", voters: ["a"], state: "ready", role: "leader" },
    joined
  ] as object as Array<Stats.Stats>
  assert.isUndefined(obstacleTo("b", replied))
})

long(it.live)("[DP5] [DP6] a removed leader hands over and halts, and the last node warns", () =>
  Effect.gen(function* () {
    const a = yield* startNode({ name: "a", data: yield* newFolder })
    assert.include(yield* a.text("nodes"), "Writes work. This is a single-node cloud.")
    assert.include(yield* a.error("nodes remove a"), "a is the only voter")
    const [silent] = yield* FreePorts.find(1)
    const unknown = commands().error(`nodes remove ${silent} --address ${a.address},${silent}`)
    assert.include(yield* unknown, `there is no node "${silent}"`)
    const b = yield* startNode({ name: "b", data: yield* newFolder, seeds: [a.address] })
    yield* untilPrinted(`nodes remove a --address ${b.address}`, "a is removed")
    assert.include(String(yield* Effect.flip(Effect.sandbox(a.halted))), "distri allow node/a")
    assert.deepStrictEqual((yield* b.stats).voters, ["b"])
    yield* untilPrinted(`nodes --address ${b.address}`, "stop if one voter fails")
  })
)

long(it.live)("[DP2] a folder in which a node has refused to start can be restored", () =>
  Effect.gen(function* () {
    const [storage, data] = [yield* newFolder, yield* newFolder]
    const file = `${storage}/backups/shop.backup`
    fs.mkdirSync(`${storage}/backups`)
    const lost = yield* startNode()
    yield* lost.succeed(`db add notes {"_id":"n1"}`)
    yield* lost.succeed(`backup ${file}`)

    const backup = { cron: "0 3 * * *", zone: "UTC" }
    const options = { data, backup, storage: FolderStorage.layer(storage) }
    const refusal = yield* Effect.flip(Effect.sandbox(Effect.scoped(startNode(options))))
    assert.include(String(refusal), "does not start an empty cloud")
    yield* commands().succeed(`restore ${file} --data ${data}`)
    assert.include(yield* (yield* startNode(options)).text("db get notes n1"), "n1")
  }).pipe(Effect.provideService(Deployment, { allowsMemory: true }))
)

/** On a busy machine, the cloud may be without a leader for a moment. */
const untilPrinted = (line: string, text: string) =>
  Effect.repeat(run(line), {
    until: ({ stdout }) => stdout.includes(text),
    schedule: Schedule.spaced("200 millis")
  })
