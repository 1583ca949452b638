/** `--help` still names the new commands and flags. */
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { helpOf } from "./command.ts"

const lines = fs.readFileSync(path.join(import.meta.dirname, "flags.txt"), "utf8").split("\n")

/** The flags and subcommands of a command in flags.txt. */
const promisedBy = (command: string) => [
  ...(lines.find((line) => line.startsWith(`distri ${command}:`))!.match(/--[\w-]+/g) ?? []),
  ...lines.flatMap((line) => line.match(`^distri ${command} (\\w+):`)?.[1] ?? [])
]

// Each command costs a process. The earlier records check the unchanged ones.
const commands = ["db import", "restore", "queues"]

for (const command of commands) {
  const words = (await helpOf(command.split(" "))).split(/[^\w-]+/)
  for (const word of promisedBy(command))
    assert.ok(words.includes(word), `distri ${command} has lost ${word}`)
}

console.log(`ok flags of ${commands.length} commands`)
