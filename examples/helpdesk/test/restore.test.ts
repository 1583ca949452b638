/** Three nodes and a gateway as processes, on a real bucket. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Schedule } from "effect"
import { FetchHttpClient } from "effect/http"
import { execFile } from "node:child_process"
import { rmSync } from "node:fs"
import { promisify } from "node:util"
import { missingMinio, startMinio } from "../../../packages/harness/minio.ts"
import { skipOrFail } from "../../../packages/harness/missingProgram.ts"
import { newFolder } from "../../../packages/harness/newFolder.ts"
import { startExample } from "../../../packages/harness/startExample.ts"

const draft = { subject: "The printer is on fire", body: "See the log.", requester: "Cy" }
const attachment = "lp0 on fire\n".repeat(800_000)

it.live(
  "[SO8] [BK15] the desk outlasts its bucket's outage, and the loss of all data folders",
  (context) => {
    skipOrFail(context, missingMinio)
    return Effect.gen(function* () {
      const bucket = yield* startMinio
      const env = {
        ...bucket.env,
        DISTRI_DEV_STORAGE: bucket.env.DISTRI_STORAGE,
        DISTRI_SECRET: "s".repeat(32),
        BACKUP_CRON: "*/2 * * * * *"
      }
      const headers = { cookie: "" }
      const old = yield* start(env, yield* newFolder, headers)
      const ada = { name: "Ada", email: "ada@example.test", password: "correct horse" }
      const keepCookies = (reply: { readonly headers: Headers }) => {
        const cookies = reply.headers.getSetCookie()
        headers.cookie = cookies.map((each) => each.split(";")[0]).join("; ")
      }
      keepCookies(yield* old.send("/api/auth/sign-up/email", ada))
      const [link] = yield* Effect.promise(() => old.printed(/\/api\/auth\/verify-email[^\s"\\]+/))
      keepCookies(yield* old.send(link))
      const orgId = yield* old.json("/call/CreateOrg", { name: "Acme", slaSeconds: 3600 })
      const ticket = `/api/tickets/${(yield* old.json(`/api/orgs/${orgId}/tickets`, draft)).ticketId}`
      const file = yield* old.json(`${ticket}/files`, attachment)
      yield* old.json(`${ticket}/comments`, { text: "The log.", file })
      const thread = yield* old.json(ticket)
      const written = DateTime.formatIso(yield* DateTime.now)
      yield* Effect.repeat(
        Effect.orElseSucceed(restore(env, "--json"), () => "{}"),
        {
          until: (lines) => JSON.parse(lines.split("\n")[0]!).time > written,
          schedule: Schedule.spaced(500)
        }
      )

      yield* bucket.kill
      const refused = yield* old.send(`${ticket}/files`, "more")
      assert.match(`${refused.status} ${refused.text}`, /^503 .*storage of files is unavailable/)
      yield* old.json(`/api/orgs/${orgId}/tickets`, draft)
      for (const data of dataIn(old.folder)) rmSync(data, { recursive: true })
      yield* Effect.promise(old.stop)
      yield* bucket.restart

      const folder = yield* newFolder
      const report = yield* restore(env, ...dataIn(folder).flatMap((data) => ["--data", data]))
      yield* Effect.promise(() => context.annotate(`${refused.text}\n${report}`))
      const restored = yield* start(env, folder, headers)
      assert.deepStrictEqual(yield* restored.json(ticket), thread)
      const { text } = yield* restored.send(`/api/files/${thread.comments[0]._id}`)
      assert(text === attachment, text.slice(0, 200))
      yield* restored.json(`${ticket}/files`, "more")
    })
  }
)

const dataIn = (folder: string) => [1, 2, 3].map((n) => `${folder}/3-nodes/node-${n}`)

const restore = (env: NodeJS.ProcessEnv, ...flags: ReadonlyArray<string>) =>
  Effect.tryPromise(async () => {
    const bin = `${import.meta.dirname}/../../../packages/cli/src/bin.ts`
    const args = [bin, "restore", env["DISTRI_STORAGE"]!, ...flags]
    return (await promisify(execFile)(process.execPath, args, { env })).stdout
  })

const start = Effect.fnUntraced(function* (env: NodeJS.ProcessEnv, folder: string, login: object) {
  const desk = yield* Effect.acquireRelease(
    Effect.sync(() => startExample("helpdesk/test", env, folder)),
    ({ stop }) => Effect.promise(stop)
  )
  const fetch = yield* FetchHttpClient.Fetch
  const origin = yield* Effect.promise(() => desk.url)
  /** A text is sent as a file. */
  const send = (path: string, body?: string | object) =>
    Effect.promise(async () => {
      const isFile = typeof body === "string"
      const reply = await fetch(origin + path, {
        redirect: "manual",
        headers: { ...login, origin, "content-type": isFile ? "text/x-log" : "application/json" },
        ...(body && { method: "POST", body: isFile ? body : JSON.stringify(body) })
      })
      return { status: reply.status, headers: reply.headers, text: await reply.text() }
    })
  const json = (path: string, body?: string | object) =>
    Effect.map(send(path, body), ({ status, text }) => {
      assert.isBelow(status, 300, `${path}: ${text}`)
      return JSON.parse(text || "null")
    })
  return { ...desk, json, send }
})
