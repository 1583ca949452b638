// @module-tag long
// @module-tag e2e
import { assert, it, onTestFinished } from "@effect/vitest"
import { execFile } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { promisify } from "node:util"

it("[OB10] the trace and the metrics of docs/operating/observing.md reach an OTLP endpoint", async () => {
  let received = ""
  const collector = createServer(async (request, response) => {
    const body = await text(request)
    received += body
    response.end("{}")
  })
  onTestFinished(() => void collector.close())
  await once(collector.listen(0, "127.0.0.1"), "listening")
  const env = {
    ...process.env,
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
    OTEL_TRACES_EXPORTER: "otlp",
    OTEL_METRICS_EXPORTER: "otlp"
  }
  const file = `${import.meta.dirname}/observing.ts`
  const { stdout } = await promisify(execFile)(process.execPath, [file], { env })

  assert.include(stdout, 'distri_node_ready{distri_node="front"} 1')
  assert.strictEqual(new Set(received.match(/"traceId":"\w+"/g)).size, 1)
  const instances = received.match(/"service.instance.id","value":\{"stringValue":"[\w-]{36}"/g)
  assert.strictEqual(instances?.length, received.match(/"resource":/g)!.length)
  for (const name of ["buy tea", "AddDocument orders", "ExecuteAll", "rpc.server.call.duration"])
    assert.include(received, `"name":"${name}"`)
})
