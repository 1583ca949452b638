import { CloudNode } from "@distri/core"
import * as Prometheus from "@distri/features/monitoring/Prometheus"
import { assert } from "@effect/vitest"
import { Effect, Layer, Metric } from "effect"
import { RpcGroup } from "effect/rpc"
import { readFileSync } from "node:fs"
import { simulated } from "../../harness/simulated.ts"
import { ClusterDistri } from "../src/index.ts"
import { Platform } from "./cloud.ts"

const manual = readFileSync(
  new URL("../../../docs/operating/observing.md", import.meta.url),
  "utf8"
)

simulated(
  "docs/operating/observing.md lists the metrics of a runner, and its alerts use series that exist",
  () =>
    Effect.gen(function* () {
      const Node = CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0" })
      yield* Layer.build(Layer.provide(ClusterDistri.layer(), Node))

      const published = (yield* Metric.snapshot)
        .map(({ id }) => id)
        .filter((id) => /^distri\.(workflows|messages|jobs|cron)/.test(id))
      const listed = manual.match(/(?<=^\| `)distri\.(workflows|messages|jobs|cron)[\w.]*/gm)!
      assert.sameMembers([...new Set(published)], listed)

      const lines = (yield* Prometheus.text).split("\n")
      const alerts = manual.matchAll(/(distri_(?:workflows|messages|jobs|cron)\w*)(?:\{(.*?)\})?/g)
      for (const [series, name, label = ""] of alerts)
        assert(
          lines.some((line) => line.startsWith(`${name}{`) && line.includes(label)),
          series
        )
    }).pipe(
      Effect.scoped,
      Effect.provide([Platform, Layer.sync(Metric.MetricRegistry, () => new Map())])
    )
)
