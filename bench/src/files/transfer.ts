/** Starts MinIO and the processes of a contender, and moves the file. */
import { minioCommand } from "@distri/harness/minio"
import { freePort } from "@distri/harness/ports"
import { strict as assert } from "node:assert"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { request } from "node:http"
import { Readable } from "node:stream"
import { json } from "node:stream/consumers"
import type { Contender } from "../Benchmark.ts"
import { timeOnce } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { bucketAt } from "./bucket.ts"

const roles = new URL(import.meta.url).searchParams.get("roles")!.match(/\w+/g) ?? []
const megabytes = 1000
const megabyte = randomBytes(1e6)

export const connect: Contender["connect"] = async () => {
  const endpoint = await startMinio()
  const pids = roles.length === 0 ? [process.pid] : []
  let address = ""
  for (const name of roles) {
    const args = [`${import.meta.dirname}/server.ts`, name, endpoint, address]
    const { child, greeting } = await Programs.startScript(name, args)
    address = String(greeting)
    pids.push(child.pid!)
  }
  const bucket = bucketAt(endpoint)
  const { get, put } = roles.length === 0 ? bucket : overHttp(`${address}/file`)
  const upload = (length: number) => put(Readable.from(Array.from({ length }, () => megabyte)))
  const download = async () => {
    let size = 0
    await once(
      (await get()).on("data", ({ length }) => (size += length)),
      "end"
    )
    assert.equal(size, megabytes * 1e6)
  }
  await upload(1)
  const idle = pids.map((pid) => memoryMb(pid, "VmRSS"))
  let isStored = false
  return async ({ task }) => {
    if (task === "upload") await bucket.clear()
    else if (!isStored) await upload(megabytes)
    isStored = true
    const run = await timeOnce(megabytes, task === "upload" ? () => upload(megabytes) : download)
    const growthMb = Math.max(...pids.map((pid, at) => memoryMb(pid, "VmHWM") - idle[at]!))
    return { ...run, extraMetrics: { growthMb } }
  }
}

const startMinio = async () => {
  const address = `127.0.0.1:${await freePort()}`
  const { args, env } = minioCommand(Programs.makeTempFolder("minio", "disk"), address)
  await Programs.start("minio", args, { env, installHint: "micromamba install minio-server" })
  const health = `http://${address}/minio/health/cluster`
  await Programs.awaitServer("MinIO", async () => (await fetch(health)).ok)
  return `http://${address}`
}

const overHttp = (url: string) => {
  let file = {}
  return {
    put: async (body: Readable) => {
      const [response] = await once(body.pipe(request(url, { method: "POST" })), "response")
      file = Object(await json(response))
      assert.equal(response.statusCode, 200, JSON.stringify(file))
    },
    get: async (): Promise<Readable> =>
      (await once(request(`${url}?${new URLSearchParams(file)}`).end(), "response"))[0]
  }
}

const memoryMb = (pid: number, field: string) =>
  (parseInt(readFileSync(`/proc/${pid}/status`, "utf8").split(`${field}:`)[1]!) * 1024) / 1e6
