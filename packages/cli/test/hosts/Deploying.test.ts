/** Runs the steps of docs/operating/deploying.md, with one network namespace per machine. */
// @module-tag e2e
import { assert, beforeEach, describe, it } from "@effect/vitest"
import * as KeyFile from "@distri/node/KeyFile"
import * as Effect from "effect/Effect"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { parse } from "yaml"
import * as Hosts from "../../../harness/Hosts.ts"
import { credentials, minioCommand, missingMinio } from "../../../harness/minio.ts"
import { skipOrFail } from "../../../harness/missingProgram.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { startCommand } from "../../../harness/ProgramProcess.ts"
import { long } from "../../../harness/tags.ts"
import * as Deployments from "./deployments.ts"
import type { Deployment, Machine, Variables } from "./deployments.ts"
import * as GrownTemplate from "./grownTemplate.ts"

const modules = path.resolve(import.meta.dirname, "../../node_modules")
const distri = path.resolve(import.meta.dirname, "../../src/bin.ts")
const addresses = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
/** The machine of the clients, and of the bucket. */
const outside = "10.0.0.4"

it("[SO11] the template's deployments give all nodes one storage, and the keys of a bucket", () => {
  const secrets = { DISTRI_SECRET: "secret" }
  for (const { variables, volumes } of Deployments.compose(secrets))
    assert.strictEqual(volumes![variables["DISTRI_STORAGE"]!], "storage")
  assert.throws(() => Deployments.kubernetes(secrets), "no DISTRI_STORAGE")

  const bucket = { DISTRI_STORAGE: "s3://shop", AWS_ACCESS_KEY_ID: "id" }
  for (const deployment of [Deployments.compose, Deployments.kubernetes])
    for (const { variables } of deployment({ ...secrets, ...bucket }))
      assert.include(variables, bucket)
})

it("[DP7] every deployment runs in production, with a data folder", () => {
  const { compose, kubernetes, singleCompose, singleSystemd, threeMachines } = Deployments
  const secrets = { DISTRI_SECRET: "secret" }
  assert.throws(() => singleCompose(secrets), "DISTRI_STORAGE: name a bucket")
  for (const deployment of [compose, kubernetes, singleCompose, singleSystemd, threeMachines])
    for (const { variables } of deployment({ ...secrets, DISTRI_STORAGE: "s3://shop" })) {
      assert.include(variables, { NODE_ENV: "production", DISTRI_STORAGE: "s3://shop" })
      assert.containsAllKeys(variables, ["DISTRI_DATA", "DISTRI_KEY"])
    }
})

it("[DP9] Compose publishes the dashboard only on loopback", () => {
  for (const file of ["compose.yaml", "compose.single.yaml", "compose.postgres.yaml"]) {
    const text = Deployments.templateFile(file)
    assert.include(text, "DISTRI_DASHBOARD:-0.0.0.0:7300")
    for (const port of text.match(/[\d.:]+:7300(?=["\n])/g)!) assert.match(port, /^127\.0\.0\.1:/)
  }
})

it("[PG107] compose.postgres.yaml gives its node the URL in .env, or else its own server's, and no data folder", () => {
  const text = Deployments.templateFile("compose.postgres.yaml")
  const { app, postgres } = parse(text).services
  const { POSTGRES_PASSWORD, POSTGRES_USER } = postgres.environment
  const url = `postgres://${POSTGRES_USER}:${POSTGRES_PASSWORD}@postgres/${POSTGRES_USER}?sslmode=disable`
  assert.strictEqual(app.environment.DISTRI_ENGINE, `\${DISTRI_ENGINE:-${url}}`)
  assert.notProperty(app.environment, "DISTRI_DATA")
  const guide = Deployments.templateFile("DEPLOYING.md")
  assert.include(guide, `--env DISTRI_KEY=${app.environment.DISTRI_KEY} `)
  assert.notMatch(guide, /compose exec.*engine move/)
  assert.include(guide, `engine move --to "${url.replace(POSTGRES_PASSWORD, "$password")}" `)
})

it("[DP8] three containers do not inherit the name or the address of a single machine", () => {
  const single = { DISTRI_NAME: "a", DISTRI_SELF: "10.0.0.9:7400" }
  for (const deployment of [Deployments.compose, Deployments.kubernetes])
    for (const { name, variables } of deployment({
      ...single,
      DISTRI_SECRET: "s",
      DISTRI_STORAGE: ""
    }))
      for (const key of Object.keys(single)) assert.equal(variables[key], `${name}:7400`)
})

it.live.each([
  "docs/operating/deploying.md",
  "docs/operating/single-machine.md",
  "packages/create-distri/files/DEPLOYING.md"
])("[DP8] the shell command of %s reads .env literally", (file) =>
  Effect.map(newFolder, (cwd) => {
    const value = `Shop <shop@example.com> pa$word #1 it's a=b`
    fs.writeFileSync(path.join(cwd, ".env"), `# A=b\n\nMAIL_FROM=${value}`)
    const [load] = /^.*(< |\. \.\/)\.env\b.*/m.exec(Deployments.read(file))!
    const printed = execFileSync("sh", ["-ec", `${load}; printenv MAIL_FROM`], { cwd })
    assert.equal(String(printed), `${value}\n`)
  })
)

it.each(["_gitignore", "_dockerignore"])("[DP7] %s has the secrets and backups", (file) => {
  const patterns = Deployments.templateFile(file).match(/^[^#!\n].*/gm)!
  for (const name of [".env", ".env.local", "live.env", "cloud.key", "a.backup", "a.backup.gz"])
    assert.isTrue(
      patterns.some((pattern) => path.matchesGlob(name, pattern)),
      name
    )
})

const trialOfOne: Deployment = (dotEnv) =>
  Deployments.singleCompose({ ...dotEnv, DISTRI_STORAGE: "/storage" })

const trialOfThree: Deployment = (dotEnv) =>
  Deployments.systemd({ ...dotEnv, DISTRI_STORAGE: "/storage" })

describe("docs/operating/deploying.md", () => {
  beforeEach((context) => Hosts.skipIfUnavailable(context))

  long(
    it.live.each([
      ["three machines", Deployments.threeMachines],
      ["systemd", Deployments.systemd],
      ["compose.single.yaml", trialOfOne]
    ] as const)
  )("its settings make a cloud: %s", ([, deployment]) =>
    Effect.gen(function* () {
      const cloud = yield* deploy(deployment, { main: "node.mjs", write: writePrograms })
      const called = yield* cloud.run(["client.mjs"], "web.key")
      assert.deepStrictEqual(called, { status: 0, stdout: '"HELLO"\n', stderr: "" })
      yield* checkAndStop(cloud)
    })
  )

  long(it.live)("with compose.yaml, each gateway serves a file that one has taken", () =>
    servesFiles(Deployments.compose, { hasBucket: false })
  )

  long(it.live)("[DP9] on three machines, the dashboard listens only on loopback", () =>
    Effect.gen(function* () {
      const program = { main: "main.ts", write: GrownTemplate.write }
      for (const node of (yield* deploy(trialOfThree, program)).started) {
        const line = yield* Effect.promise(() => node.printed(/the dashboard listens on \S+\s/))
        assert.include(String(line), "http://127.0.0.1:7300")
      }
    })
  )

  long(it.live)("with kubernetes.yaml and a bucket, too", (context) => {
    skipOrFail(context, missingMinio)
    return servesFiles(Deployments.kubernetes, { hasBucket: true })
  })
})

const servesFiles = Effect.fnUntraced(function* (
  deployment: Deployment,
  { hasBucket }: { readonly hasBucket: boolean }
) {
  const program = { main: "main.ts", write: GrownTemplate.write, hasBucket }
  const cloud = yield* deploy(deployment, program)
  for (const node of cloud.started) yield* Effect.promise(() => node.printed(/the gateway listens/))
  const visited = yield* cloud.run(["--eval", GrownTemplate.visitor, ...addresses], "web.key")
  assert.deepStrictEqual(visited, { status: 0, stdout: "a picture\n".repeat(3), stderr: "" })
  yield* checkAndStop(cloud)
})

/** Checks the disks and the probe of a rollout, and that all nodes stop without an error. */
const checkAndStop = Effect.fnUntraced(function* ({ dataFolders, first, run, started }: Cloud) {
  // A write needs a majority of them, and a place for it on each disk.
  const refused = yield* run([distri, "refuse", "client/other"], "cloud.key")
  assert.strictEqual(refused.stderr, "")
  for (const folder of dataFolders) assert.isNotEmpty(fs.readdirSync(folder))
  const { stdout } = yield* Effect.repeat(run([distri, "ready", "--rollout", first], "web.key"), {
    until: ({ status }) => status === 0,
    times: 5
  })
  assert.include(stdout, "the next node may stop")
  for (const { process } of started) process.kill()
  for (const { ended } of started) {
    const { status, stderr } = yield* Effect.promise(() => ended)
    assert.deepStrictEqual({ status, stderr }, { status: 0, stderr: "" })
  }
})

interface Program {
  readonly main: string
  readonly write: (folder: string) => void
  readonly hasBucket?: boolean
}

type Cloud = Effect.Success<ReturnType<typeof deploy>>

/** Starts the program on three machines. `run` runs Node.js on a fourth, with one of the page's keys. */
const deploy = Effect.fnUntraced(function* (deployment: Deployment, program: Program) {
  const root = yield* newFolder
  const network = yield* Hosts.make([outside, ...addresses])
  const [client, ...hosts] = network.hosts
  const home = path.join(root, outside)
  const secrets = yield* makeSecrets(home)
  writePrograms(home)
  const machines = deployment({ ...secrets, ...(program.hasBucket && (yield* bucketOn(client!))) })
  const names = machines.flatMap(({ name }, at) => (name ? [[name, addresses[at]!]] : []))
  network.name(Object.fromEntries(names))

  const places = machines.map((machine, at) => {
    const cwd = path.join(root, addresses[at]!)
    const env = placed(machine, cwd)
    fs.mkdirSync(cwd)
    program.write(cwd)
    fs.cpSync(path.join(home, "cloud.key"), path.resolve(cwd, env["DISTRI_KEY"]!))
    return { cwd, env }
  })
  const started = places.map((place, at) => hosts[at]!.node([program.main], place))
  const { DISTRI_SELF = "", DISTRI_NODES = DISTRI_SELF } = machines[0]!.variables
  const run = (args: ReadonlyArray<string>, DISTRI_KEY: string) =>
    Effect.promise(() => {
      const running = client!.node(args, { cwd: home, env: { DISTRI_KEY, DISTRI_NODES } })
      return Promise.race([running, ...started].map(({ ended }) => ended))
    })
  const dataFolders = places.map(({ cwd, env }) => path.resolve(cwd, env["DISTRI_DATA"]!))
  return { dataFolders, first: DISTRI_NODES.split(",")[0]!, run, started }
})

/** Moves each absolute path into the machine's folder, or into that of its volume, which is beside it. */
const placed = ({ variables, volumes = {} }: Machine, folder: string): Variables =>
  Object.fromEntries(
    Object.entries(variables).map(([name, value]) => {
      if (!value.startsWith("/")) return [name, value]
      const volume = volumes[value]
      return [name, volume ? path.join(folder, "../volumes", volume) : path.join(folder, value)]
    })
  )

/** Runs the page's command, adds a client's key, and returns the variables of `.env`. */
const makeSecrets = Effect.fnUntraced(function* (folder: string) {
  fs.mkdirSync(folder)
  const [, command = ""] = /### The secrets[^]*?```sh\n([^]*?)```/.exec(Deployments.page) ?? []
  execFileSync("sh", ["-ec", command], { cwd: folder })
  const read = (file: string) => fs.readFileSync(path.join(folder, file), "utf8")
  const cloudKey = (yield* KeyFile.read(read("cloud.key"), "the test")) as KeyFile.CloudKey
  const key = yield* KeyFile.makeClient("web", cloudKey)
  fs.writeFileSync(path.join(folder, "web.key"), key, { mode: 0o600 })
  return Deployments.variablesIn(read(".env"))
})

/** Starts MinIO, and returns the page's lines of `.env` for its bucket. */
const bucketOn = Effect.fnUntraced(function* ({ namespace }: Hosts.Host) {
  const { args, env } = minioCommand(yield* newFolder, `${outside}:9000`)
  const loud = args.filter((flag) => flag !== "--quiet")
  const command = ["netns", "exec", namespace, "minio", ...loud]
  const minio = yield* startCommand("ip", command, { env, stdio: "pipe" })
  yield* Effect.promise(() => minio.printed(/API: http/))
  const [, lines = ""] = /### The storage[^]*?```ini\n([^]*?)```/.exec(Deployments.page) ?? []
  const filledIn = lines
    .replace("BUCKET", "test")
    .replace("...", credentials.accessKeyId)
    .replace("...", credentials.secretAccessKey)
  return { ...Deployments.variablesIn(filledIn), AWS_ENDPOINT_URL: `http://${outside}:9000` }
})

/** The two programs of the page. */
const writePrograms = (folder: string) => {
  fs.symlinkSync(modules, path.join(folder, "node_modules"))
  for (const name of ["node.mjs", "client.mjs"]) {
    // The packages of this repository have other names for each other.
    const text = Deployments.files[name]!.replace('"distri"', '"@distri/core"')
    fs.writeFileSync(path.join(folder, name), text.replace('"distri/', '"@distri/'))
  }
}
