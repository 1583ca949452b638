/**
 * Measures `npm run dev` in a project: the time to an open page at the second start, the time from a save to its
 * first answer over HTTP, and the memory of all its processes. Run it on an idle machine.
 *
 * Usage: node scripts/measureDev.ts FOLDER [SAVES]
 *
 * The project needs a `main.ts` that calls `serve`. During the run that call is changed, so that each response tells
 * which save it is from. The data goes into a temporary folder. Needs `ps`.
 */
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { answerHelp } from "./help.ts"

answerHelp()

const [folder = ".", saves = "200"] = process.argv.slice(2)
const main = resolve(folder, "main.ts")
const data = mkdtempSync(join(tmpdir(), "distri-dev-"))

const start = async () => {
  const anyPort = ["--listen", "--dashboard", "--address"].flatMap((flag) => [flag, "127.0.0.1:0"])
  const args = ["run", "--silent", "dev", "--", ...anyPort, "--data", data, "--json"]
  const npm = spawn("npm", args, { cwd: folder, detached: true, stdio: ["ignore", "pipe", 2] })
  const stop = () => void process.kill(-npm.pid!, "SIGTERM")
  process.once("exit", stop)
  const ended = once(npm, "close").then(() => void process.off("exit", stop))
  const url = await new Promise<string>((found, fail) => {
    void ended.then(() => fail(new Error("npm run dev has ended")))
    createInterface(npm.stdout!).on("line", (line) => {
      const { gateway, text = "" } = JSON.parse(line)
      if (gateway) found(gateway)
      if (text.includes("process restart")) console.error(text)
      if (/program failed to start|exited/.test(text)) throw new Error(text)
    })
  })
  await get(url, "/")
  return { url, group: npm.pid!, stop: () => (stop(), ended) }
}

const get = async (url: string, path: string) => {
  const response = await fetch(url + path, { headers: { accept: "text/html" } })
  const text = await response.text()
  if (response.status >= 500) throw new Error(`${path} has failed: ${text}`)
  return response
}

const megabytesOf = (group: number) =>
  execFileSync("ps", ["-A", "-o", "pgid=,rss="], { encoding: "utf8" })
    .split("\n")
    .map((line) => line.trim().split(/\s+/).map(Number))
    .reduce((sum, [id, kilobytes]) => (id === group ? sum + kilobytes! * 0.001024 : sum), 0)

const source = readFileSync(main, "utf8")
const save = (number: number) =>
  writeFileSync(main, source.replace(/\bserve\(/, `void (${marking})(${number}, serve)(`))
/** The number is set when the new gateway is built, so no answer of the old one has it. */
const marking = `(save: number, serve: any) => (app: any) => {
  const { subscribe } = process.getBuiltinModule("node:diagnostics_channel")
  const all = globalThis as any
  if (!("save" in all)) subscribe("http.server.request.start", (each: any) => each.response.setHeader("save", all.save))
  all.save ??= 0
  serve(Object.create(app, { gateway: { value: (options: any) => ((all.save = save), app.gateway(options)) } }))
}`

const seconds = (ms: number) => `${(ms / 1000).toFixed(2)} s`

await (await start()).stop()
const startMs = performance.now()
const dev = await start()
console.log(`from npm run dev to an open page: ${seconds(performance.now() - startMs)}`)
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130))
process.once("exit", () => writeFileSync(main, source))
try {
  const megabytes = [megabytesOf(dev.group)]
  const times: Array<number> = []
  for (let number = 1; number <= Number(saves); number++) {
    const savedMs = performance.now()
    save(number)
    while ((await get(dev.url, "/health/writes")).headers.get("save") !== String(number))
      await sleep(20)
    times.push(performance.now() - savedMs)
    await sleep(500)
    megabytes.push(megabytesOf(dev.group))
  }
  const at = (share: number) =>
    seconds(times.toSorted((a, b) => a - b)[Math.ceil(share * times.length) - 1]!)
  console.log(`from a save to its answer: median ${at(0.5)}, 90 % ${at(0.9)}, longest ${at(1)}`)
  const [first, last, most] = [megabytes[0], megabytes.at(-1), Math.max(...megabytes)].map((each) =>
    Math.round(each!)
  )
  console.log(`memory: ${first} MB at first, ${last} MB after ${saves} saves, ${most} MB at most`)
} finally {
  await dev.stop()
  rmSync(data, { recursive: true })
}
