import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { openPage, skipIfMissing } from "../../harness/chromium.ts"
import { long } from "../../harness/tags.ts"
import { Platform, test } from "../../gateway/test/support.ts"
import { makeSampler } from "../src/overview/sampler.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { startRunner, summaryOf } from "./runner.ts"
import { markup, send, startDashboard, startNodeWith, token } from "./support.ts"

long(it.live)(
  "[DA5][DA9] shows runs, steps, jobs and held messages as text, and deletes only after a confirmation",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { actions, client } = yield* startRunner()
      const url = yield* startDashboard(client, { allowCalls: true })
      const { page, problems } = yield* openPage
      const [workflow, queue] = [`Order ${markup}`, `mails ${markup}`]
      const shows = (selector: string, hasText: string) =>
        page.locator(selector, { hasText }).first().waitFor()
      const press = (name: string, within = "#work") =>
        page.locator(`${within} button:text-is(${JSON.stringify(name)})`).press("Enter")

      yield* Effect.promise(async () => {
        await page.emulateMedia({ reducedMotion: "reduce" })
        await page.goto(`${url}/#/work`)
        await shows("#verdict", "1 message cannot continue")
        await shows(".crons", `Skipped ${markup}`)

        await press(workflow)
        await press("Running")
        await shows(".panel", "No run matches.")
        await press("Failed")
        await press("r1")
        await shows(".steps", `${markup}failed3`)
        await shows(".steps", `250 msdeclined ${markup}`)
        assert.strictEqual(await page.locator("img").count(), 0)
        assert.isEmpty(await accessibilityViolations(page))
        await press("Retry", ".runs")
        await shows("[role=alert]", `refused ${markup}`)
        // Without a listener, the browser dismisses the question.
        await press("Delete", ".runs")
        page.once("dialog", (dialog) => dialog.accept())
        await press("Delete", ".runs")
        await shows("[role=status]", "Deleted the run r1.")

        await shows(".over[data-label=Retrying]", "1")
        await press(queue)
        await press("Next")
        await press("j2")
        await shows(".jobs pre", `bounced ${markup}`)
        await press("Retry", ".jobs")
        await shows("[role=status]", "Retried the job j2.")
        page.once("dialog", (dialog) => dialog.accept())
        await press("Pause queue")
        await shows("[role=status]", `Paused the queue ${queue}.`)
        await shows(".flow", `The group ${markup} is paused.`)
        await press("Resume group", ".flow")
        await shows("[role=status]", "Resumed the group")
        await shows(".schedules", "every 5 s")
        await press("s1")
        await press("Resume", ".schedules")
        await shows("[role=status]", "Resumed the schedule s1.")

        await press(`Add to Cart/${markup}`)
        await press("Retry", ".held")
        await shows("[role=status]", "Retried the message")

        assert.deepStrictEqual(actions, [
          { workflow, id: "r1", action: "delete" },
          { queue, id: "j2", action: "retry" },
          { queue, action: "pause" },
          { queue, action: "resume", group: markup },
          { queue, id: "s1", action: "resume" },
          { id: "m0", action: "retry" }
        ])
        assert.strictEqual(await page.locator("img").count(), 0)
        assert.deepStrictEqual([...problems, ...(await accessibilityViolations(page))], [])
      })
    }).pipe(Effect.scoped, Effect.provide(Platform))
  }
)

const deleteJob = (field: string) =>
  `distri/SteerJobs?payload={"queue":"q","action":"delete","${field}":"j1"}`

long(test)(
  "[DA4] work is read only with the token, and steered only with allowCalls",
  function* () {
    const { actions, client } = yield* startRunner()
    const readOnly = yield* startDashboard(client, { token })
    const login = { authorization: `Bearer ${token}` }
    for (const name of ["ListRuns", "DescribeRun", "ListJobs"])
      assert.match(yield* send(readOnly, `GET distri/${name}`), /^401/)
    assert.match(yield* send(readOnly, "GET distri/ListRuns", login), /^200.*"r1"/)
    for (const name of ["SteerRun", "SteerMessage", "SteerJobs", "SteerQueue", "SteerSchedule"])
      assert.match(yield* send(readOnly, `POST distri/${name}`, login), /^403.*allowCalls/)

    const url = yield* startDashboard(client, { allowCalls: true })
    assert.match(yield* send(url, `GET ${deleteJob("id")}`), /^405/)
    assert.match(yield* send(url, `POST ${deleteJob("Id")}`), /^400/)
    assert.isEmpty(actions)
    assert.strictEqual(yield* send(url, `POST ${deleteJob("id")}`), "200 1")
  }
)

for (const [takesMs, expected] of [
  [0, 5],
  [3000, 3]
] as const)
  long(simulated)(
    `[DA9] in 8.5 s asks for ${expected} summaries that take ${takesMs} ms, and for none without a page`,
    () =>
      Effect.gen(function* () {
        let requests = 0
        const { client } = yield* startRunner({
          "distri/SummarizeWork": () => (
            requests++,
            Effect.delay(Effect.succeed(summaryOf({})), takesMs)
          )
        })
        const sample = yield* makeSampler(client, 100)
        const endMs = (yield* Clock.currentTimeMillis) + 8500
        while ((yield* Clock.currentTimeMillis) < endMs) {
          // A slow summary does not hold up the page.
          yield* Effect.timeout(sample, 600)
          yield* Effect.sleep(100)
        }
        assert.isDefined((yield* sample).work?.summary)
        yield* Effect.sleep("1 minute")
        assert.strictEqual(requests, expected)
      }).pipe(Effect.provide(Platform))
  )

for (const [reason, options] of [
  ["has no runner", {}],
  ["is closed to it", { database: "nodes" }]
] as const)
  simulated(`[DA9] shows no work, and causes no refusal, in a cloud that ${reason}`, () =>
    Effect.gen(function* () {
      const sample = yield* makeSampler((yield* startNodeWith(options)).client, 2000)
      yield* sample
      const { nodes, services, work } = yield* Effect.delay(sample, 2000)
      assert.isUndefined(work)
      assert.strictEqual(nodes[0]!.metrics.refused, 0)
      assert.isEmpty(services.filter(({ isBuiltIn }) => isBuiltIn))
    }).pipe(Effect.provide(Platform))
  )

simulated("keeps the last summary while a runner fails to make one, and says why", () =>
  Effect.gen(function* () {
    const replies = [Effect.succeed(summaryOf({ bytes: 7 }))]
    const { client } = yield* startRunner({
      "distri/SummarizeWork": () => replies.pop() ?? Effect.die("broken")
    })
    const sample = yield* makeSampler(client, 2000)
    yield* sample
    const { work } = yield* Effect.delay(sample, 2000)
    assert.strictEqual(work?.summary?.space.bytes, 7)
    assert.include(work?.error, "SummarizeWork")
  }).pipe(Effect.provide(Platform))
)
