// @module-tag long
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { runNode } from "../../../harness/runNode.ts"
import { projectWith } from "../check/projects.ts"

const cwd = import.meta.dirname
const compat = (...files: ReadonlyArray<string>) =>
  runNode(["../../src/bin.ts", "compat", ...files], {
    cwd
  })

it("[SC3] distri compat prints what docs/guides/changing-a-service.md shows, and fails if old clients can", async () => {
  const { status, stdout } = await compat("before.ts", "after.ts")
  assert.include(
    readFileSync(`${cwd}/../../../../docs/guides/changing-a-service.md`, "utf8"),
    `services.ts\n${stdout}\`\`\``
  )
  assert.strictEqual(status, 0)
  const back = await compat("after.ts", "before.ts")
  assert.include(back.stderr, "deploy all clients first")
  assert.strictEqual(back.status, 1)
})

it("[SC3] [SC4] distri compat compares kinds and users", async () => {
  const [{ oldClients, newClients }] = (
    await compat("kindsBefore.ts", "kindsAfter.ts", "--json")
  ).stdout
    .split("\n", 1)
    .map((line) => JSON.parse(line))
  const lines = [oldClients, newClients].map(({ differences }) =>
    differences.map(
      ({ name, path, severity }: Record<string, string>) => `${name} ${path} ${severity}`
    )
  )
  assert.deepEqual(lines, [
    ["Greet kind some", "Pay user all", "Post user some", "Feed user.org all"],
    [
      "Count kind some",
      "Greet kind some",
      "Pay user ignored",
      "Post user some",
      "Feed user.org ignored"
    ]
  ])
})

it("[CM15] distri compat prints what the docs show for stored work, and fails if it would wait for good", async () => {
  const { status, stderr, stdout } = await compat("workBefore.ts", "workAfter.ts")
  assert.include(
    readFileSync(`${cwd}/../../../../docs/guides/changing-workflows.md`, "utf8"),
    `work.ts\n${stdout}\`\`\``
  )
  assert.include(stderr, "activity Charge result. Accept the stored format too")
  assert.strictEqual(status, 1)
})

it("[CM15] work that only old nodes cannot read does not fail distri compat", async () => {
  const { status, stdout } = await compat("before.ts", "workAdded.ts", "--json")
  const { newWork, oldClients, oldWork } = JSON.parse(stdout)
  assert.deepEqual(
    [status, oldClients.compatible, oldWork.compatible, newWork.compatible],
    [0, true, true, false]
  )
})

const release = (job: string) =>
  projectWith({
    "mails.ts": `
        import { Queue } from "distri/cluster"
        import { Effect, Schema } from "effect"
        export const Mails = Queue.make("mails", Schema.${job})
        export const mailer = Mails.consume(() => Effect.void)`,
    "app.ts": `
        import { App } from "distri/app"
        import { mailer } from "./mails.ts"
        export const app = App.make({ api: [], handlers: [], workers: [mailer] })`
  })

it("[AP1] distri compat finds the services and queues in the modules of an App", async () => {
  const { status, stderr } = await compat(`${release("String")}/app.ts`, `${release("Int")}/app.ts`)
  assert.include(stderr, "is incompatible with the new release, first at queue mails")
  assert.strictEqual(status, 1)
})
