// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { long } from "../../packages/harness/tags.ts"
import { startCloud } from "./cloud.ts"
import { render, tilesOf } from "./render.ts"
import { traceRow } from "./tracer.ts"

const picture = { width: 64, height: 36, samples: 4 }

long(it.live)("[TH8] [TH10] the picture is the same when a node is killed and another joins", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const renderedBy: Array<string> = []
    const cloud = yield* startCloud({ nodes: 2, threads: 1, faults: true }, (line) =>
      lines.push(line)
    )
    // The picture is repeated until each event has happened, so the machine's speed does not matter.
    let sent = 0
    const tilesUntil = (hasHappened: () => boolean) =>
      Stream.fromIterable(tilesOf(picture), { chunkSize: 1 }).pipe(
        Stream.forever,
        Stream.takeUntil(hasHappened)
      )
    const tiles = tilesUntil(() => lines.some((line) => line.startsWith("node-2 was killed"))).pipe(
      Stream.concat(Stream.drain(Stream.fromEffect(Effect.orDie(Fiber.join(cloud.replacement))))),
      Stream.concat(tilesUntil(() => renderedBy.includes("node-3"))),
      Stream.concat(Stream.fromIterable(tilesOf(picture))),
      Stream.tap(() => Effect.sync(() => sent++))
    )
    const pixels = yield* render(picture, tiles, (node) => renderedBy.push(node)).pipe(
      Effect.provide(cloud.client)
    )

    const rows = Array.from({ length: picture.height }, (_, row) => traceRow(picture, row))
    assert.isTrue(pixels.equals(Buffer.concat(rows)))
    assert.lengthOf(renderedBy, sent, "a repeated tile must not hide a lost one")
    assert.include(renderedBy, "node-3")
  }).pipe(Effect.scoped)
)
